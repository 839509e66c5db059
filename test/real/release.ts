/** The Debian release of guests whose lab.yaml names none. See CONTRIBUTING.md. */
export const defaultRelease = process.env.LAB_TEST_RELEASE ?? 'bookworm';
