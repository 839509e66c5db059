import { type Lab, type LabHost, linkPrefix } from '../../lab/lab.ts';
import { type Change, command, described, file, wait } from '../../model/change.ts';
import { NotYet } from '../../model/errors.ts';
import { type Argv, sayHost } from '../../model/host.ts';
import { sh } from '../../model/sh.ts';
import type { Readers, Step } from '../../model/step.ts';
import makeKey from './make-key.sh';
import type { Box, BoxPaths } from './paths.ts';
import { withTun } from '../namespaces.ts';
import { closingRoutes, openingRoutes, routesChanged, routesIn } from './routes.ts';
import slirp from './slirp.sh';
import { intoBox, leaderOf } from './start.ts';
import { type Placed, step } from '../../steps/step.ts';

/** Copies the images from the cache to the directories of the boxes. @param more returns further changes to the copy in `fresh` */
export function imagesCopied(
  placed: Placed,
  boxes: readonly BoxPaths[],
  cachedDirectories: readonly string[],
  more: (fresh: string) => readonly Change[] = () => [],
): Step {
  const directories = [...new Set(boxes.map(({ images }) => images))];
  return step(placed, async ({ host: local }) => {
    const found = await Promise.all(directories.map((images) => local.stat(images)));
    return directories
      .filter((_, n) => found[n] === undefined)
      .flatMap((images) => {
        const fresh = `${images}.new`;
        return [
          command(['rm', '-rf', '--one-file-system', fresh]),
          ...cachedDirectories.map((path) => command(['cp', '-aT', '--reflink=auto', '--sparse=always', path, fresh])),
          ...more(fresh),
          command(['mv', '-T', fresh, images]),
        ];
      });
  });
}

/**
 * Makes the directories of the boxes, and links to the system that they use from now on. Several boxes also get a file with their names and
 * addresses, and one ssh key for all. They log in to each other with this key, and their sshd uses it as the host key.
 *
 * The third parameter has paths in the cache: `host` is the system of the boxes, and `layers` are the systems of containers.
 */
export function boxesMade(
  placed: Placed,
  boxes: readonly BoxPaths[],
  { host, layers }: { readonly host: string; readonly layers: readonly string[] },
  hosts: readonly LabHost[],
): Step {
  const names = [
    '127.0.0.1 localhost',
    ...hosts.flatMap(({ name, address }) => (address === undefined ? [] : `${address} ${name}`)),
    '',
  ].join('\n');
  const sharedFiles = ({ ssh, names: path }: BoxPaths) => [
    file(path, 0o644, names),
    command(sh(makeKey, ssh), { why: `make an ssh key in ${ssh}` }),
  ];
  return step(placed, async ({ host: local }) => {
    const found = await Promise.all(boxes.flatMap((box) => [local.stat(box.changes), local.stat(box.host)]));
    // If somebody emptied the cache, the link `host` leads nowhere, and stat finds nothing. The boxes then need the new system.
    if (!found.includes(undefined)) return [];
    return [
      ...boxes.map(({ state, layers }) => command(['install', '-d', '-m', '0700', state, layers])),
      ...boxes.map((box) => command(['ln', '-sfn', host, box.host])),
      ...boxes.flatMap((box) => layers.map((layer, n) => command(['ln', '-sfn', layer, `${box.layers}/${n}`]))),
      // All boxes share these files, so lab makes them only for the first box, and only if there are others.
      ...boxes.slice(0, boxes.length > 1 ? 1 : 0).flatMap(sharedFiles),
      // Make these directories last, because boxCount takes them as the sign that the lab has boxes.
      ...boxes.map(({ changes }) => command(['install', '-d', '-m', '0755', changes])),
    ];
  });
}

/**
 * Connects the box with the network of its machine, without changing the firewall or routes of the machine. slirp4netns(1) runs outside of
 * the box, because it asks the DNS servers of the machine, and so that no process of the box can take it over.
 *
 * Before the box is online, it gets the routes that keep it away from the machine and from private addresses (routes.ts).
 */
export function connected(placed: Placed, box: Box, lab: Lab): Step {
  const settle = { timeoutMs: 30_000, hint: `read its log: ${box.network}` };
  const foreseen = [
    described('in the box, add routes that keep the guests away from its machine and from private addresses'),
    described('start slirp4netns, which connects the box'),
  ];
  return step({ ...placed, settle, foreseen }, async (readers) => {
    const { leader, exists, ip } = await cardIn(readers, box, 'tap0');
    const [found, wanted] = await Promise.all([routesIn(readers.on(box.name)), closingRoutes(readers.host, lab)]);
    const why = `keep the guests away from ${sayHost(box.machine.name)}, and from the networks that lab.yaml does not open`;
    const closed = routesChanged(ip, found.closing, wanted, why);
    if (exists) return found.hasDefault ? closed : [...closed, wait('the box has no default route')];
    const program: Argv = ['slirp4netns', '--configure', '--mtu=65520', '--disable-host-loopback', '--netns-type=path'];
    return [
      ...closed,
      command(['setsid', '--fork', ...sh(slirp, box.network, leader, ...withTun(box.machine, program))], {
        why: program.join(' '),
      }),
    ];
  });
}

/** Opens the way to the DNS servers, the mirror and the proxy of the guests. This comes after `connected`, because the routes need its card. */
export function serversOpened(placed: Placed, box: Box, lab: Lab): Step {
  const foreseen = [described('in the box, add routes to the DNS servers, the mirror and the proxy of the guests')];
  return step({ ...placed, foreseen }, async (readers) => {
    const { ip } = await cardIn(readers, box, 'tap0');
    const { opening } = await routesIn(readers.on(box.name));
    const wanted = await openingRoutes(readers.host, lab, opening);
    return routesChanged(ip, opening, wanted, 'let the guests reach their DNS servers, mirror and proxy');
  });
}

/**
 * Connects a further box with the first one by a pair of network cards, one in each box. If one box ends, the card in the other box can remain for
 * minutes, until the kernel has closed all connections of the ended box. So the step first removes a card whose partner is missing.
 */
export function linked(placed: Placed, first: Box, other: Box): Step {
  const foreseen = [described(`add a pair of network cards (veth) between ${first.name} and ${other.name}`)];
  return step({ ...placed, foreseen }, async (readers) => {
    const cardTo = (from: Box, to: Box) => cardIn(readers, from, `${linkPrefix}${to.name}`);
    const [one, two] = await Promise.all([cardTo(first, other), cardTo(other, first)]);
    if (one.exists && two.exists) return [];
    return [
      ...[one, two].filter(({ exists }) => exists).map(({ ip, card }) => command([...ip, 'link', 'delete', card])),
      command([...one.ip, 'link', 'add', one.card, 'type', 'veth', 'peer', 'name', two.card, 'netns', two.leader]),
    ];
  });
}

/** Reads whether a box has a network card. `ip` is the beginning of ip(8) commands for the network of the box. */
async function cardIn(readers: Readers, box: Box, card: string) {
  const leader = await leaderOf(readers.host, box);
  if (leader === undefined) throw new NotYet('sandbox.run');
  const exists = (await readers.on(box.name).stat(`/sys/class/net/${card}`)) !== undefined;
  const ip: Argv = ['nsenter', ...intoBox(box.machine, leader), '--net', 'ip'];
  return { leader: String(leader), card, exists, ip };
}
