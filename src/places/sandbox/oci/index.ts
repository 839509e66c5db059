import { hash } from 'node:crypto';
import { dirname } from 'node:path/posix';
import { toSkopeoReference, type OciSource } from '../../../config/oci.ts';
import { type Change, command, file } from '../../../model/change.ts';
import { LabError } from '../../../model/errors.ts';
import type { Argv, Host } from '../../../model/host.ts';
import { toInlineScript, sh } from '../../../model/sh.ts';
import adaptImage from './adapt-image.pl';
import fetchImage from './fetch-image.sh';
import inspectImage from './inspect-image.sh';
import { runToExit } from '../../../util/run-or-throw.ts';
import type { OciImageSpec } from '../../../steps/images/install-image.ts';

/*
 * OCI images are untrusted. Their programs never run outside a guest, and they are unpacked in a user namespace,
 * where umoci(1) replaces device nodes with empty files.
 */

/** The packages required on the local machine for OCI images. Each provides a program of the same name. */
export const ociToolPackages = ['skopeo', 'umoci'];

/** The file next to an image's root directory that lists its programs (see adapt-image.pl). */
export const imageContentsFileName = 'contents';

/** Converts a CPU architecture from `uname -m` to the name used in images (GOARCH). */
const toOciArchitecture = (processor: string) => (processor === 'aarch64' ? 'arm64' : 'amd64');

function getScriptArgs(source: OciSource, processor: string): readonly string[] {
  const { directory, name } = toSkopeoReference(source);
  return [directory, toOciArchitecture(processor), name];
}

/** The image's CPU architecture does not match the machine that runs the guests. */
export class ArchitectureMismatchError extends LabError {}

/** The image's registry is down or unreachable, which says nothing about lab.yaml. */
export class RegistryUnavailableError extends LabError {}

/** The exit code of `run_skopeo` (skopeo.sh) for an unavailable registry. */
const registryUnavailableCode = 75;

/**
 * Reads an image's digest as 64 hexadecimal digits. Images with the same layers have the same digest.
 * @param processor - the CPU architecture of the machine that runs the guests
 * @throws ArchitectureMismatchError if the image is for a different architecture
 * @throws RegistryUnavailableError
 * @throws LabError with the error message from skopeo(1)
 */
export async function readOciImageDigest(local: Host, source: OciSource, processor: string): Promise<string> {
  const { code, stdout, stderr } = await runToExit(local, sh(inspectImage, ...getScriptArgs(source, processor)));
  // skopeo writes: time="…" level=fatal msg="…"
  const message = /level=fatal msg="(.*)"/.exec(stderr)?.[1]?.replaceAll('\\"', '"') ?? stderr.trim();
  if (code === registryUnavailableCode) throw new RegistryUnavailableError(message);
  if (code !== 0) throw new LabError(message || `skopeo exited with code ${code}`);
  const [actual = ''] = stdout.split(' ');
  const desired = toOciArchitecture(processor);
  if (actual !== desired)
    throw new ArchitectureMismatchError(`the image is built for ${actual}, but the guests need ${desired}`);
  return hash('sha256', stdout);
}

/**
 * Returns the command that copies an image into `work`. It must run as the user, because it needs their registry
 * credentials and container storage.
 */
export function fetchOciImageCommand({ source }: OciImageSpec, processor: string, work: string): Change {
  const argv = sh(fetchImage, ...getScriptArgs(source, processor), source.digest ?? 'unknown', work);
  return command(argv, { why: `skopeo copy ${source.from} oci:${work}/layout`, timeoutMs: 3_600_000 });
}

interface UnpackOptions {
  /** The directory that `fetchOciImageCommand` copied the image into. */
  readonly work: string;
  /** The destination directory. The root filesystem goes in its `root` subdirectory. */
  readonly to: string;
  /** Returns the changes that run commands in `work` as root in a user namespace. */
  readonly planConfined: (commands: readonly Argv[]) => readonly Change[];
}

/** Returns the changes that unpack a fetched image and apply the customisations. */
export function planOciImageUnpack(
  { files, disabledUnits }: OciImageSpec,
  { work, to, planConfined }: UnpackOptions,
): readonly Change[] {
  const conditionalFileArgs = files.flatMap(({ path, only }) => (only ? [path, only.owner, only.beside] : []));
  const root = 'system/root';
  const contents = `system/${imageContentsFileName}`;
  return [
    ...files.map(({ path, mode, text }) => file(`${work}/layer${path}`, mode, text)),
    command(['install', '-d', '-m', '0755', `${work}/system`, dirname(to)]),
    ...planConfined([
      ['umoci', '--log=error', 'raw', 'unpack', '--image', 'layout:image', root],
      [
        'perl',
        '-e',
        toInlineScript(adaptImage),
        root,
        'layer',
        contents,
        disabledUnits.join('|'),
        ...conditionalFileArgs,
      ],
    ]),
    command(['mv', '-T', `${work}/system`, to]),
  ];
}

/** Hashes an image together with its customisations. The image name does not affect the result. */
export const computeOciCacheKey = ({ source, files, disabledUnits }: OciImageSpec): string =>
  hash('sha256', JSON.stringify([source.digest, files, disabledUnits, adaptImage]));
