import type { FenceOptionEntry } from '../../../../config/fence-options.ts';

/* Reads the options that name a fence device's hosts as the fencer does (daemons/fenced/fenced_commands.c). */

/** Whether two names refer to the same node. Pacemaker ignores their case. */
export const isSameNodeName = (a: string | undefined, b: string): boolean => a?.toLowerCase() === b.toLowerCase();

/** An entry of pcmk_host_map: a node, and what the device calls it. */
export interface HostMapEntry {
  readonly host: string;
  /** Such as a domain's name, or outlet numbers separated by commas. */
  readonly port: string;
}

/** Parses a pcmk_host_map such as `a:1;b=2,3`. An entry without a port is kept, with an empty one. */
export const parseHostMap = (text = ''): readonly HostMapEntry[] =>
  (text.match(/[^;\s]+/g) ?? []).map((entry) => {
    const [host = '', port = ''] = entry.split(/[:=](.*)/);
    return { host, port };
  });

export const renderHostMap = (entries: readonly HostMapEntry[]): string =>
  entries.map(({ host, port }) => `${host}:${port}`).join(';');

/** Finds the entry that the fencer uses for a node: the last one with a port. */
export const findHostMapEntry = (entries: readonly HostMapEntry[], node: string): HostMapEntry | undefined =>
  entries.findLast(({ host, port }) => isSameNodeName(host, node) && port !== '');

/** A node's entry in a device's host list or host map. */
export interface HostListEntry {
  readonly option: string;
  readonly host: string;
}

/**
 * Lists the hosts that a device claims to fence. cluster-glue agents use `hostname` or `hostlist` for this.
 * @param options - the device's options; the first one with a given name counts
 */
export function listHostEntries(options: readonly FenceOptionEntry[]): readonly HostListEntry[] {
  const values = new Map(options.toReversed());
  const listHosts = (option: string): readonly string[] =>
    option === 'pcmk_host_map'
      ? parseHostMap(values.get(option)).map(({ host }) => host)
      : (values.get(option)?.match(/[^\s,;]+/g) ?? []);
  const list = (...names: readonly string[]) =>
    names.flatMap((option) => listHosts(option).map((host) => ({ option, host })));
  const entries = list('pcmk_host_list', 'pcmk_host_map');
  return entries.length > 0 ? entries : list('hostname', 'hostlist');
}
