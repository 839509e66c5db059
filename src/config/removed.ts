import type { Mistake } from './mistakes.ts';

/** The value at a path of lab.yaml, before the schema has checked it. */
export const valueAt = (data: unknown, path: readonly string[]) =>
  path.reduce<unknown>((at, key) => (at as Readonly<Record<string, unknown>> | null | undefined)?.[key], data);

const waysOut =
  'use image: {install: {debian: bookworm}}; or, with containers, an image of your own: image: {oci: NAME}';

/** The keys and values of version 1.0.0 that lab no longer has, each with its way out (docs/reference/stability.md). */
export function removedIn(data: unknown): readonly Mistake[] {
  const guests = Object.keys(valueAt(data, ['guests']) ?? {});
  const clouds = [['image'], ...guests.map((name) => ['guests', name, 'image'])]
    .map((image) => [...image, 'install', 'cloud'])
    .filter((path) => valueAt(data, path) !== undefined);
  const system = valueAt(data, ['system']);
  return [
    ...clouds.map((path): Mistake => {
      const hint = `lab no longer installs cloud images: ${waysOut}`;
      return { path, at: 'key', found: 'cloud', expected: 'debian or copy', hint };
    }),
    ...(system === 'red-hat-9' || system === 'suse'
      ? [
          {
            path: ['system'],
            expected: 'debian or red-hat-5',
            hint: `lab no longer has it: remove system, and ${waysOut}`,
          },
        ]
      : []),
  ];
}
