import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Rolldown } from 'tsdown';

/** The file with the licences of the packages that dist/ contains. */
export const licencesFile = 'dist/LICENSES.md';

/** The directory of each package that a build has bundled. */
const bundled = new Set<string>();

/** The directory of the package that contains a file. Undefined for a file of lab. */
const packageOf = (path: string) => /^(?!\0).*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0];

/** The files with the licence of a package. zx bundles packages itself, and has their licences in `build`. */
function licenceFiles(directory: string): readonly string[] {
  const own = readdirSync(directory).filter((name) => /^(licen[cs]e|copying|notice)/i.test(name));
  return [...own, 'build/3rd-party-licenses'].map((name) => join(directory, name)).filter((path) => existsSync(path));
}

/** The part of the file for one package. @throws Error if the package has no file with its licence */
function sectionOf(directory: string): string {
  const manifest = readFileSync(join(directory, 'package.json'), 'utf8');
  const { name, version } = JSON.parse(manifest) as { name: string; version: string };
  const texts = licenceFiles(directory).map((path) => readFileSync(path, 'utf8').replaceAll('\r', '').trim());
  if (texts.length === 0) throw new Error(`lab cannot bundle ${name}, because ${directory} has no licence file`);
  return `## ${name} ${version}\n\n${texts.join('\n\n').replaceAll(/^(?=.)/gm, '    ')}\n`;
}

const heading = '# Licences\n\nThe files in this directory contain the following packages.\n';

/** The plugin for tsdown that writes `licencesFile`. Each build writes it again, with the packages of all so far. */
export const licences = {
  name: 'licences',
  writeBundle(_, bundle) {
    const modules = Object.values(bundle).flatMap((output) => (output.type === 'chunk' ? output.moduleIds : []));
    for (const directory of modules.flatMap((path) => packageOf(path) ?? [])) bundled.add(directory);
    const sections = new Set([...bundled].map(sectionOf));
    writeFileSync(licencesFile, [heading, ...[...sections].sort()].join('\n'));
  },
} satisfies Rolldown.Plugin;
