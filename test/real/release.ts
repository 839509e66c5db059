/** The Debian release of guests whose lab.yaml names none. See CONTRIBUTING.md. */
export const defaultRelease = process.env.LAB_TEST_RELEASE ?? 'bookworm';

/** The supported release that is not the default. */
export const otherRelease = defaultRelease === 'bookworm' ? 'trixie' : 'bookworm';
