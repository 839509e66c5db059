import { basename, dirname, resolve } from 'node:path';
import { assertDefined } from '../util/assert-defined.ts';
import { toInvalidInputError } from './config-errors.ts';
import type { Guest } from './lab.ts';
import type { LocalFileResolver } from './local-files.ts';
import type { LabSpec } from './schema/index.ts';
import type { ConfigKeyPath, YamlSource } from './yaml-source.ts';
import { HEALTH_CHECK_PATH } from './paths.ts';
import type { GuestSetup, SetupCommand, SetupFile } from './guest-content.ts';

/** A setup's packages and files, which its commands may refer to. */
type SetupInputs = Pick<GuestSetup, 'packages' | 'packageFiles' | 'files'>;

export const isPackageFile = (entry: string) => entry.endsWith('.deb');

const withoutTrailingSlash = (path: string) => path.replace(/\/$/, '');

/** Returns the guest path of a file in `setup.files`, whose `to` may name the directory to copy it into. */
export const getFileDestination = ({ from, to }: { readonly from: string; readonly to: string }): string =>
  to.endsWith('/') ? to + basename(from) : to;

/** Resolves the packages and files of one `setup` section. */
function resolveSetupInputs(
  { packages, files }: LabSpec['setup'],
  basePath: ConfigKeyPath,
  source: YamlSource,
  local: LocalFileResolver,
): SetupInputs {
  return {
    packages: packages.filter((entry) => !isPackageFile(entry)),
    packageFiles: packages.flatMap((entry, n) =>
      isPackageFile(entry) ? [local.file([...basePath, 'packages', n], entry)] : [],
    ),
    files: files.map(({ from, to, mode }, n) => {
      const path = [...basePath, 'files', n];
      const content = local.fileOrDirectory([...path, 'from'], from);
      return {
        from: content,
        to: 'entries' in content ? withoutTrailingSlash(to) : getFileDestination({ from, to }),
        mode,
        place: source.place([...path, 'to'], 'value'),
      };
    }),
  };
}

/**
 * Returns a function that attaches `setup` to a guest: the common setup followed by the per-guest setup. If both
 * have a file with the same destination, the per-guest file wins. A custom fence agent (`fencing.agent`) is added
 * to every guest's files, and the `cluster.health` program to every node's.
 */
export function createGuestSetupResolver(
  { setup, guests, fencing: { agent }, cluster: { health }, disabledServices = {} }: LabSpec,
  labFile: string,
  source: YamlSource,
  resolver: LocalFileResolver,
): (guest: Guest) => Guest {
  const shared = resolveSetupInputs(setup, ['setup'], source, resolver);
  /** Finds the file that a command refers to. A per-guest file with the same destination takes precedence. */
  const findFile = ({ files, packageFiles }: SetupInputs, name: string, path: ConfigKeyPath): SetupFile['from'] => {
    const local = resolve(dirname(labFile), name);
    const isNamed = ({ from, to }: SetupFile) =>
      from.path === local ||
      to === withoutTrailingSlash(name) ||
      to === getFileDestination({ from: from.name, to: name });
    const target = [...files, ...shared.files].find(isNamed)?.to;
    const found = files.find(({ to }) => to === target)?.from ?? packageFiles.find((file) => file.path === local);
    if (found) return found;
    const available = [...files.map(({ to }) => to), ...packageFiles.map((file) => file.name)];
    const hint = available.length > 0 ? `available files: ${available.join(', ')}` : 'add the file to setup.files';
    throw toInvalidInputError(source, [
      { path, message: `"${name}" is not listed in setup.files or setup.packages`, hint },
    ]);
  };
  const createProgramFile = (path: ConfigKeyPath, entry: string, to: string): SetupFile => {
    return { from: resolver.file(path, entry), to, isProgram: true, place: source.place(path, 'value') };
  };
  const agents = agent ? [createProgramFile(['fencing', 'agent'], agent, `/usr/sbin/${basename(agent)}`)] : [];
  const nodeFiles = health ? [createProgramFile(['cluster', 'health'], health, HEALTH_CHECK_PATH)] : [];
  return (guest) => {
    const guestSpec = assertDefined(guests[guest.name], guest.name).setup;
    const guestPath = ['guests', guest.name, 'setup'];
    const guestInputs = resolveSetupInputs(guestSpec, guestPath, source, resolver);
    const files = [...agents, ...(guest.cluster ? nodeFiles : []), ...shared.files, ...guestInputs.files];
    const all: SetupInputs = {
      packages: [...shared.packages, ...guestInputs.packages],
      packageFiles: [...shared.packageFiles, ...guestInputs.packageFiles],
      files: [...new Map(files.map((file) => [file.to, file])).values()],
    };
    const resolveCommands = ({ run }: LabSpec['setup'], basePath: ConfigKeyPath) =>
      run.map((entry, n): SetupCommand => {
        if (typeof entry === 'string') return { text: entry, files: [] };
        const resolveFile = (name: string, m: number) => findFile(all, name, [...basePath, 'run', n, 'files', m]);
        return { text: entry.command, files: entry.files.map(resolveFile) };
      });
    const combined = {
      ...all,
      run: [...resolveCommands(setup, ['setup']), ...resolveCommands(guestSpec, guestPath)],
    };
    if (Object.values(combined).every(({ length }) => length === 0)) return guest;
    const unwanted = Object.entries(disabledServices).filter(([name]) => !guestInputs.packages.includes(name));
    const services = unwanted.length > 0 ? Object.fromEntries(unwanted) : undefined;
    return { ...guest, setup: { ...combined, disabledServices: services } };
  };
}
