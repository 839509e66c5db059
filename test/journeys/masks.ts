/** Output that varies between runs, with its placeholder in the journey files. Applied in order. */
const masks: readonly (readonly [RegExp, string])[] = [
  // The output of `npm ci` depends on the npm version.
  [/^[^]*\b(added \d+ packages?|up to date) in .*(\nnpm warn.*)*/, 'NPM'],
  [/\d{4}-\d\d-\d\d[T ]\d\d[:-]\d\d([:-]\d\d)?([.-]\d+)?Z?/g, 'DATE'],
  // Durations are aligned in columns, so their padding varies too.
  [/ *\b(\d+ min( \d+ s)?|\d+(\.\d+)? m?s)\b( {2,})?/g, ' TIME$4'],
  [/ TIME {2,}/g, ' TIME  '],
  // The counts depend on the image cache and on how far a container has booted. Failed steps stay visible.
  [/\b\d+ (changed|passed|(steps? )?up to date)(, \d+ (passed|up to date))*/g, 'STEPS'],
  [/\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/g, 'UUID'],
  [/\b[0-9a-f]{12,}\b/g, 'DIGEST'],
  [/\b\d\d:\d\d:\d\d\b/g, 'CLOCK'],
  [/(?<=^pid +)\d+|(?<= )\d+(?= on host)|(?<=DATE {2})[\d.]+(?= GiB)/gm, 'N'],
  // The DISK column of `lab list`.
  [/(?<= {2})[\d.]+ [KMG]iB$/gm, 'SIZE'],
  // Every command with a terminal counts as a login.
  [/^Last login: .*\n/gm, ''],
  // The scp(1) progress meter.
  [/ +100% .*/g, ' COPIED'],
  // In a fence test, a guest may detect the loss before lab, after it, or never.
  [/^ TIME {2}\w+ detected the loss of \w+\n/gm, ''],
  // Whether an unprivileged user can limit containers depends on the machine's cgroup setup.
  [/^cannot limit container .*\n( {2}.*\n)*/gm, ''],
  // Another journey may run at the same time.
  [/\nlab: a lab named \w+ is running with a different state directory.*(\n {2}.*)*/g, ''],
];

export const maskScreen = (screen: string): string =>
  masks.reduce((text, [pattern, placeholder]) => text.replace(pattern, placeholder), screen);

/** Converts a journey file, which is recorded without KVM, to the screens that a user with KVM must see. */
export const adaptToKvm = (journey: string): string =>
  journey
    .replace(/^ {2}\| lab: \/dev\/kvm does not exist.*\n( {2}\| {3}.*\n)+/gm, '')
    .replace(/guests are emulated because .*\n( {2}\| {3}.*\n)*? {2}\|.* lab up$/gm, 'guests use KVM');
