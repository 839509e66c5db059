import { getNewContentDigest, type FileChange } from '../model/change.ts';
import { NotReadyError } from '../model/errors.ts';
import type { FileReader, HostName, HostPool, HostReader, FileStat } from '../model/host.ts';
import type { HostReaders, Step, Task } from '../model/step.ts';
import type { Journal } from './journal.ts';

/**
 * Files that earlier steps in a plan will write, keyed by `host:path`. Later steps read them as if they existed.
 */
export type PlannedFileOverlay = Map<string, FileChange>;

/** The part of the journal that looks up earlier verification results. */
export type EvidenceStore = Pick<Journal, 'evidence'>;

/** Everything a step can read at a given point in a plan or run. */
export interface ReadContext {
  readonly hosts: Pick<HostPool, 'host'>;
  readonly evidenceStore: EvidenceStore;
  /**
   * Resolves if `requester` can read from the host.
   * @throws NotReadyError if another step must start the host first
   */
  readonly gate: (host: HostName, requester: Step) => Promise<void>;
  readonly overlay?: PlannedFileOverlay;
  /** Caches results so that a plan performs each read only once. */
  readonly readCache?: Map<string, Promise<unknown>>;
}

/** Creates the read-only host accessors that are passed to a step. */
export function createStepReaders(step: Step, readContext: Omit<ReadContext, 'evidenceStore'>): HostReaders {
  const gate = (host: HostName) => readContext.gate(host, step);
  const on = (name: HostName) => createReader(name, { ...readContext, gate });
  return { host: on(step.on), on };
}

/** Returns host readers that cache every result. Do not use them to poll. */
export function createCachedReaders(hosts: Pick<HostPool, 'host'>): HostReaders['on'] {
  const readCache = new Map<string, Promise<unknown>>();
  return (name) => createReader(name, { hosts, readCache });
}

interface ReaderOptions extends Pick<ReadContext, 'hosts' | 'overlay' | 'readCache'> {
  readonly gate?: (host: HostName) => Promise<void>;
}

/**
 * Returns an object with only the `HostReader` methods, so that a step cannot write by accident while planning.
 * Reads are served from `overlay` if possible. Otherwise they wait for `gate` and go through `readCache`.
 */
function createReader(name: HostName, { hosts, gate, overlay, readCache }: ReaderOptions): HostReader {
  const readOnce = async <T>(keyParts: readonly string[], read: (host: HostReader) => Promise<T>): Promise<T> => {
    await gate?.(name);
    const key = `${name}\0${keyParts.join('\0')}`;
    const result = (readCache?.get(key) as Promise<T> | undefined) ?? read(hosts.host(name));
    readCache?.set(key, result);
    return result;
  };
  const getPlannedFile = (path: string) => overlay?.get(`${name}:${path}`);
  return {
    name,
    read: (argv, input) => readOnce(['read', ...argv, input ?? ''], (host) => host.read(argv, input)),
    list: (path) => readOnce(['list', path], (host) => host.list(path)),
    readFile: async (path) => getPlannedFile(path)?.after ?? readOnce(['file', path], (host) => host.readFile(path)),
    stat: async (path) => getPlannedStat(getPlannedFile(path)) ?? readOnce(['stat', path], (host) => host.stat(path)),
    digest: async (path) =>
      getPlannedDigest(getPlannedFile(path)) ?? readOnce(['digest', path], (host) => host.digest(path)),
    disk: (image): FileReader => ({
      readFile: (path) => readOnce(['disk file', image, path], (host) => host.disk(image).readFile(path)),
      stat: (path) => readOnce(['disk stat', image, path], (host) => host.disk(image).stat(path)),
      digest: (path) => readOnce(['disk digest', image, path], (host) => host.disk(image).digest(path)),
      list: (path) => readOnce(['disk list', image, path], (host) => host.disk(image).list(path)),
    }),
  };
}

function getPlannedStat(change: FileChange | undefined): FileStat | undefined {
  if (!change) return undefined;
  const { length } = change.large ?? change.after;
  // The file has yet to be written, so it will be newer than any existing file.
  return { kind: 'file', size: length, allocated: length, mode: change.mode, modified: Infinity };
}

const getPlannedDigest = (change: FileChange | undefined) => change && getNewContentDigest(change);

/** Maps each host to its provider: the step that starts it. */
export function mapHostsToProviderSteps(steps: readonly Step[]): ReadonlyMap<HostName, Step<Task>> {
  const tasks = steps.filter((step) => 'plan' in step);
  return new Map(tasks.flatMap((step) => [step.provides ?? []].flat().map((host) => [host, step] as const)));
}

/** Creates a gate that lets steps read from a host only once its provider is up to date. */
export function createHostReadinessGate(
  providers: ReadonlyMap<HostName, Step<Task>>,
  isUp: (provider: Step<Task>, host: HostName) => boolean | Promise<boolean>,
): ReadContext['gate'] {
  return async (host, requester) => {
    const provider = providers.get(host);
    if (!provider || provider === requester || (await isUp(provider, host))) return;
    throw new NotReadyError(provider.id, `${String(provider.provides)} will be available after step ${provider.id}`);
  };
}
