import type { ConfigError } from './config-errors.ts';

/** Returns the value at a key path in unvalidated lab.yaml data. */
export const getValueAtPath = (data: unknown, path: readonly string[]) =>
  path.reduce<unknown>((parent, key) => (parent as Readonly<Record<string, unknown>> | null | undefined)?.[key], data);

const imageAlternatives =
  'set image.install to {debian: bookworm} (containers can also use a custom image through image.oci)';
const cloudImageHint = `cloud images are no longer supported; ${imageAlternatives}`;
const systemHint = `remove the "system" key and ${imageAlternatives}`;

const formatHostClusterHint = (key: string) =>
  `clustering the hosts is no longer supported; remove ${key} ` +
  '(if the lab already has a host cluster, destroy the lab with version 1.0.0 first)';

/** Returns an error with a migration hint for each removed 1.0.0 setting (docs/reference/stability.md). */
export function validateNoRemovedSettings(data: unknown): readonly ConfigError[] {
  const guests = Object.keys(getValueAtPath(data, ['guests']) ?? {});
  const hosts = Object.keys(getValueAtPath(data, ['hosts']) ?? {});
  const images = [['image'], ...guests.map((name) => ['guests', name, 'image'])];
  const keys = [
    { path: ['hostCluster'], hint: formatHostClusterHint('hostCluster') },
    ...hosts.map((name) => ({ path: ['hosts', name, 'fence'], hint: formatHostClusterHint(`hosts.${name}.fence`) })),
    ...images.map((image) => ({ path: [...image, 'install', 'cloud'], hint: cloudImageHint })),
  ];
  const errors = keys
    .filter(({ path }) => getValueAtPath(data, path) !== undefined)
    .map(({ path, hint }): ConfigError => ({ path, at: 'key', message: 'this key has been removed', hint }));
  const system = getValueAtPath(data, ['system']);
  if (system !== 'red-hat-9' && system !== 'suse') return errors;
  return [
    ...errors,
    {
      path: ['system'],
      message: `"${system}" is no longer supported; supported values: debian, red-hat-5`,
      hint: systemHint,
    },
  ];
}
