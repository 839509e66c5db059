import { v5 } from 'uuid';
import { findFreeAddresses, parseSubnet, type Subnet } from '../config/addresses.ts';
import { listLabImages, type LabOnHost } from '../config/lab.ts';
import {
  formatPatchedYamlLines,
  mergeConfigPatch,
  type ConfigPatch,
  buildGuestsPatch,
  buildNetworkPatch,
} from '../config/config-patch.ts';
import { listGuestNics } from '../config/networks.ts';
import { claimsFileName, getHostPaths, HOST_LABS_DIRECTORY } from '../config/paths.ts';
import { file, decodeText } from '../model/change.ts';
import { OwnedByOtherLabError } from '../model/errors.ts';
import type { Task } from '../model/step.ts';
import { task } from './task.ts';
import { type Hint, isHint, uniqueHints, verbatim, joinHints } from '../model/hint.ts';
import * as z from 'zod';

/**
 * Records the names, addresses and files that the lab uses in a claims file on its host. Each run rereads the other
 * labs' files after writing its own, so if two labs start concurrently, at least one detects the conflict.
 * @throws OwnedByOtherLabError during planning, with the lab.yaml lines to change
 */
export function ensureHostResourcesClaimed(lab: LabOnHost, daemons: readonly FenceDaemonClaim[]): Task {
  const path = getHostPaths(lab).claims;
  return task(
    { title: 'Reserve names, addresses and files for this lab', purpose: 'bookkeeping' },
    async ({ host }) => {
      const otherLabs = ((await host.list(HOST_LABS_DIRECTORY)) ?? []).filter((name) => name !== lab.name);
      const files = otherLabs.map((name) => host.readFile(`${HOST_LABS_DIRECTORY}/${name}/${claimsFileName}`));
      const [before, ...others] = await Promise.all([host.readFile(path), ...files]);
      const claims = others.map((bytes) => parseClaims(decodeText(bytes)));
      const taken = claims.flat();
      const labClaims = listClaims(lab, daemons, taken);
      for (const [n, name] of otherLabs.entries()) {
        const clashes = [...labClaims.keys()].filter((what) => claims[n]?.includes(what));
        if (clashes.length === 0) continue;
        const alternatives = [...labClaims].flatMap(([what, change]) => (taken.includes(what) ? [change] : []));
        const hints = alternatives.filter(isHint);
        const values = alternatives
          .filter((change): change is ConfigPatch => !isHint(change))
          .reduce(mergeConfigPatch, {});
        throw new OwnedByOtherLabError(
          `another lab on this host (${name}) is already using:\n${clashes.map((what) => `  ${what}`).join('\n')}`,
          joinHints(
            [
              `update ${lab.name}'s lab.yaml:`,
              ...uniqueHints(hints),
              ...formatPatchedYamlLines(lab, values).map((line) => verbatim(line)),
            ],
            '\n  ',
          ),
        );
      }
      // Keep paths that have been removed from lab.yaml, because `lab destroy` still needs to find those files.
      const previousPaths = parseClaims(decodeText(before)).filter((what) => what.startsWith('/'));
      const text = `${JSON.stringify([...new Set([...labClaims.keys(), ...previousPaths])], null, 1)}\n`;
      return decodeText(before) === text ? [] : [file(path, 0o644, text, before)];
    },
  );
}

/** A host resource that a fence daemon needs exclusive use of. */
export interface FenceDaemonClaim {
  /** The name used in messages: `the port 1229 of fence_virtd`. */
  readonly what: string;
  /**
   * Suggests how to resolve a conflict with another lab, either as lab.yaml values or as a hint.
   * @param port - an alternative port to suggest
   */
  readonly alternative: (port: number) => ConfigPatch | Hint;
}

type Claim = [string, ConfigPatch | Hint];

/** The randomly chosen namespace for name-based (version 5) UUIDs. */
const NAMESPACE = '0b0f2c0c-6c5e-4f3e-8a61-1a0c1f9f7b52';

/**
 * Maps each resource that the lab needs exclusive use of to the lab.yaml values that would resolve a conflict.
 * Bridges are excluded because labs can share them. The suggested MAC address and port are derived from the lab's
 * name, so they are stable across runs.
 * @param taken - the claims of all other labs
 */
function listClaims(lab: LabOnHost, daemons: readonly FenceDaemonClaim[], taken: readonly string[]) {
  const { name, guests, disks, fencing, network } = lab;
  const hex = v5(name, NAMESPACE).replaceAll('-', '');
  const used = taken.flatMap((what) => /^the address (.+)$/.exec(what)?.[1] ?? []);
  const free = findFreeAddresses(
    parseSubnet(network.subnet) as Subnet,
    used.concat(lab.host.address ?? []),
    guests.length,
  );
  const rename = (guest: string, n = 1): string => {
    const candidate = n === 1 ? guest : `${guest}-${n}`;
    return taken.includes(`the domain ${candidate}`) ? rename(guest, n + 1) : candidate;
  };
  const newGuests = buildGuestsPatch(
    lab,
    new Map(guests.map((guest, n) => [guest.name, { name: rename(guest.name), values: { address: free[n] } }])),
  );
  // The last byte is 00 because the guests' MAC addresses count up from it.
  const macs = buildNetworkPatch(lab, network, { mac: `00:16:3e:${hex.slice(0, 2)}:${hex.slice(2, 4)}:00` });
  const port = 1230 + (Number.parseInt(hex.slice(8, 12), 16) % 20_000);
  const images = { image: { path: `/guests/${name}/default.img` } };
  const managedImages = listLabImages(lab).filter(({ install }) => install.by !== 'none');
  const files = [...managedImages, ...disks, ...guests.flatMap((guest) => guest.disks)].map(({ path }) => path);
  return new Map<string, ConfigPatch | Hint>([
    ...guests.flatMap((guest): Claim[] => [
      [`the domain ${guest.name}`, newGuests],
      [guest.domainFile, newGuests],
      [`the uuid ${guest.uuid}`, 'give the guests UUIDs that no other lab uses'],
      [guest.disk, images],
      ...listGuestNics(lab, guest).flatMap(({ mac, address }): Claim[] => [
        [`the MAC ${mac}`, macs],
        [`the address ${address}`, newGuests],
      ]),
    ]),
    ...files.map((path): Claim => [path, images]),
    [fencing.key, { fencing: { key: `/etc/cluster/${name}.key` } }],
    ...daemons.map(({ what, alternative }): Claim => [what, alternative(port)]),
  ]);
}

/** Parses a lab's claims file into its reserved names, addresses and paths. A corrupt file yields an empty list. */
export function parseClaims(text = '[]'): readonly string[] {
  try {
    return z.array(z.string()).parse(JSON.parse(text));
  } catch {
    // A corrupt file must not block `lab destroy` or another lab. Ownership markers still prevent labs from taking
    // over each other's files and domains.
    return [];
  }
}
