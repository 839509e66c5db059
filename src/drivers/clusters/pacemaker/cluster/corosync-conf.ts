import { isDeepStrictEqual } from 'node:util';
import { renderMarkerLine } from '../../../../formats/ownership-marker.ts';
import type { Guest, Lab } from '../../../../config/lab.ts';
import { listGuestNics } from '../../../../config/networks.ts';
import { assertDefined } from '../../../../util/assert-defined.ts';

/** The paths of corosync's files on a guest. */
export const corosyncPaths = { conf: '/etc/corosync/corosync.conf', key: '/etc/corosync/authkey' };

/** Lists a node's addresses, one per corosync link. Each network with `cluster: true` is a link. */
function listLinkAddresses(lab: Lab, guest: Guest): readonly string[] {
  const links = listGuestNics(lab, guest).filter(({ network }) => network.cluster);
  return links.length > 0 ? links.map(({ address }) => address) : [guest.address];
}

/** Settings and nested blocks, by name. Repeatable blocks have a qualifier: `node molly`, `interface 0`. */
interface Block {
  [name: string]: string | number | boolean | undefined | Block;
}

const renderBlock = (block: Block): readonly string[] =>
  Object.entries(block).flatMap(([name, value]) => {
    if (typeof value === 'object')
      return [`${name.replace(/ .*/s, '')} {`, ...renderBlock(value).map((line) => `    ${line}`), '}'];
    return value === undefined ? [] : `${name}: ${typeof value === 'boolean' ? Number(value) : value}`;
  });

/**
 * Renders corosync.conf(5) for corosync 3, with an ownership marker (formats/ownership-marker.ts). two_node implies
 * wait_for_all and is incompatible with auto_tie_breaker.
 *
 * corosync brings a link up after two ping replies, and by default pings four times per token timeout. With a long
 * timeout, a node would wait half a minute for its links (knet_ping_interval, knet_pong_count).
 */
export function renderCorosyncConf(lab: Lab): string {
  const { name, guests, cluster } = lab;
  const { token, perFurtherNode: token_coefficient } = cluster;
  const { wait_for_all, last_man_standing, auto_tie_breaker } = cluster;
  const isPromptPair = !lab.guestCapabilities.mayStall && guests.length === 2;
  // With two nodes, consensus can safely be below token (corosync.conf(5)). Emulated guests stall too long for
  // that.
  const consensus = cluster.consensus ?? (isPromptPair ? Math.floor(token / 3) : undefined);
  const nodes = guests.map((node) => {
    const addresses = listLinkAddresses(lab, node).map((address, link) => [`ring${link}_addr`, address] as const);
    return [`node ${node.name}`, { ...Object.fromEntries(addresses), name: node.name, nodeid: node.nodeId }] as const;
  });
  // Two containers must reconnect within their short consensus timeout, for example after `lab snapshot save`.
  const knet_ping_interval = Math.min(Math.floor(token / 4), isPromptPair ? 200 : 1000);
  const linkNumbers = guests[0] ? [...listLinkAddresses(lab, guests[0]).keys()] : [0];
  const links = linkNumbers.map(
    (linknumber) => [`interface ${linknumber}`, { linknumber, knet_ping_interval }] as const,
  );
  const crypto = { crypto_cipher: 'aes256', crypto_hash: 'sha256' };
  const timings = { token, token_coefficient, consensus };
  const two_node = (guests.length === 2 && !auto_tie_breaker) || undefined;
  const flags = { wait_for_all, last_man_standing, auto_tie_breaker };
  const optionalKeys = Object.entries({ consensus, ...flags }).flatMap(([key, value]) =>
    value === undefined ? [] : key,
  );
  const wrote = [
    ...optionalKeys,
    ...linkNumbers.slice(1).flatMap((link) => [`interface ${link}`, `ring${link}_addr`]),
  ].join(', ');
  const lines = renderBlock({
    totem: { version: 2, cluster_name: name, transport: 'knet', ...crypto, ...timings, ...Object.fromEntries(links) },
    nodelist: Object.fromEntries(nodes),
    quorum: { provider: 'corosync_votequorum', two_node, ...flags },
    logging: { to_syslog: 'yes', timestamp: 'on' },
    // In a container, root cannot grow socket buffers beyond net.core.rmem_max. With Linux 6.12's default of 208
    // KiB, corosync needs this setting to start.
    system: lab.guestCapabilities.hasOwnKernel ? undefined : { allow_knet_handle_fallback: 'yes' },
    // corosync ignores this block. It records the settings that lab wrote, so that the next run can remove any that
    // were dropped from lab.yaml. A comment would be lost when pcs rewrites the file.
    lab: wrote ? { wrote } : undefined,
  });
  return `${renderMarkerLine(name)}\n${lines.join('\n')}\n`;
}

/**
 * Parses and normalises corosync.conf: `two_node: 0` is dropped as the default, and `token: 05000` becomes 5000.
 */
function parseSettings(text: string): Block {
  const settings: Block = {};
  const stack: { readonly name: string; readonly block: Block }[] = [{ name: '', block: settings }];
  const innermost = () => assertDefined(stack.at(-1), 'the outermost block');
  for (const line of text.split('\n').map((rawLine) => rawLine.trim())) {
    const { name: blockName, block } = innermost();
    // `name: value`, or `name {`, which has no value.
    const [, name, value] = /^([^\s#:{}]+)\s*(?::\s*(.*)|\{)$/.exec(line) ?? [];
    if (name && value === undefined) stack.push({ name, block: {} });
    else if (name && line !== 'two_node: 0') block[name] = value?.replace(/^0+(?=\d)/, '');
    else if (line === '}' && stack.length > 1) {
      stack.pop();
      const blockId = block.name ?? block.linknumber ?? block.subsys ?? block.uid ?? block.gid;
      // corosync.conf is three levels deep. Ignore much deeper blocks, because a guest's files are untrusted.
      if (stack.length < 9)
        innermost().block[typeof blockId === 'string' ? `${blockName} ${blockId}` : blockName] = block;
    }
  }
  return settings;
}

const getBlock = (parent: Block, name: string): Block => (typeof parent[name] === 'object' ? parent[name] : {});

/** Omits the timings that are shortened for two containers, and the `lab` block that records them. */
function omitTwoNodeTimings(settings: Block): Block {
  const totem = Object.entries(getBlock(settings, 'totem')).map(
    ([name, value]) => [name, typeof value === 'object' ? { ...value, knet_ping_interval: '' } : value] as const,
  );
  return { ...settings, lab: {}, totem: { ...Object.fromEntries(totem), consensus: '' } };
}

/**
 * Whether a running corosync can reload the new file (corosync-cfgtool(8) -R). The only changes allowed are added
 * or removed nodes and the two-node settings.
 */
export function canReloadCorosyncConf(found: string, next: string): boolean {
  const current = parseSettings(found);
  const updated = parseSettings(next);
  const before = getBlock(current, 'nodelist');
  const after = getBlock(updated, 'nodelist');
  // All settings that corosync cannot reload.
  const getStaticSettings = (settings: Block) => ({
    ...settings,
    nodelist: {},
    quorum: { ...getBlock(settings, 'quorum'), two_node: '' },
  });
  const isTwoNodeChanged = getBlock(current, 'quorum').two_node !== getBlock(updated, 'quorum').two_node;
  const [old, desired] = [current, updated].map((settings) =>
    getStaticSettings(isTwoNodeChanged ? omitTwoNodeTimings(settings) : settings),
  );
  const remainingNodes = Object.keys(before).filter((name) => name in after);
  return (
    isDeepStrictEqual(old, desired) && remainingNodes.every((name) => isDeepStrictEqual(before[name], after[name]))
  );
}

/** Merges settings as `kubectl apply` does: those only in `lastApplied` are removed, and the user's are kept. */
function mergeBlock(found: Block, desired: Block, lastApplied: readonly string[]): Block {
  const isManaged = (name: string) =>
    name in desired || lastApplied.includes(name) || /^(node .*|two_node|lab)$/.test(name);
  const managedEntries = Object.entries(desired).map(
    ([name, value]) =>
      [name, typeof value === 'object' ? mergeBlock(getBlock(found, name), value, lastApplied) : value] as const,
  );
  return Object.fromEntries([...managedEntries, ...Object.entries(found).filter(([name]) => !isManaged(name))]);
}

/**
 * Merges lab's settings (`text`) into a guest's corosync.conf (`found`), preserving settings that the user added.
 * The `lab` block in `found` lists what lab wrote last time. Returns `found` verbatim if nothing changes.
 */
export function mergeCorosyncConf(found: string, text: string): string {
  const current = parseSettings(found);
  const { wrote } = getBlock(current, 'lab');
  const next = mergeBlock(current, parseSettings(text), typeof wrote === 'string' ? wrote.split(', ') : []);
  const quorum = getBlock(next, 'quorum');
  // A cluster with a quorum device must not have two_node (votequorum(5)).
  if (quorum.device) delete quorum.two_node;
  // Parsing drops comments, so restore the ownership marker from the first line of `text`.
  const desired = `${/^#.*\n/.exec(text)?.[0] ?? ''}${renderBlock(next).join('\n')}\n`;
  return isDeepStrictEqual(current, parseSettings(desired)) ? found : desired;
}
