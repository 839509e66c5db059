import type { Mistake } from './mistakes.ts';

/** The value at a path of lab.yaml, before the schema has checked it. */
export const valueAt = (data: unknown, path: readonly string[]) =>
  path.reduce<unknown>((at, key) => (at as Readonly<Record<string, unknown>> | null | undefined)?.[key], data);

const waysOut =
  'use image: {install: {debian: bookworm}}; or, with containers, an image of your own: image: {oci: NAME}';
const withoutCloud = `lab no longer installs cloud images: ${waysOut}`;
const withoutSystem = `lab no longer has it: remove system, and ${waysOut}`;

const withoutHostCluster = (key: string) =>
  'lab no longer makes a cluster of hosts. ' +
  `If the lab exists with one, first destroy it with lab 1.0.0. Then remove ${key}`;

/** lab.yaml without `hostCluster: none`. That was the default of version 1.0.0, so it means nothing. */
export function withoutOldDefault(data: unknown): unknown {
  if (valueAt(data, ['hostCluster']) !== 'none') return data;
  return Object.fromEntries(Object.entries(data as object).filter(([key]) => key !== 'hostCluster'));
}

/** The keys and values of version 1.0.0 that lab no longer has, each with its way out (docs/reference/stability.md). */
export function removedIn(data: unknown): readonly Mistake[] {
  const guests = Object.keys(valueAt(data, ['guests']) ?? {});
  const hosts = Object.keys(valueAt(data, ['hosts']) ?? {});
  const images = [['image'], ...guests.map((name) => ['guests', name, 'image'])];
  const keys = [
    { path: ['hostCluster'], hint: withoutHostCluster('hostCluster') },
    ...hosts.map((name) => ({ path: ['hosts', name, 'fence'], hint: withoutHostCluster(`hosts.${name}.fence`) })),
    ...images.map((image) => ({ path: [...image, 'install', 'cloud'], hint: withoutCloud })),
  ];
  const mistakes = keys
    .filter(({ path }) => valueAt(data, path) !== undefined)
    .map(({ path, hint }): Mistake => ({ path, at: 'key', found: path.at(-1), expected: 'no such key', hint }));
  const system = valueAt(data, ['system']);
  if (system !== 'red-hat-9' && system !== 'suse') return mistakes;
  return [...mistakes, { path: ['system'], expected: 'debian or red-hat-5', hint: withoutSystem }];
}
