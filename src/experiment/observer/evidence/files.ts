import type { HostPool } from '../../../model/host.ts';
import { sh } from '../../../model/sh.ts';
import { runOrThrow } from '../../../util/run-or-throw.ts';
import type { FailureEvidence } from '../../history/evidence.ts';
import type { FailingServer } from './failing-server.ts';
import listFiles from './list-files.sh';

/** Matches the files that identify a guest and therefore always differ. */
const identityFilePattern =
  /^\/etc\/(hostname|hosts|machine-id|mailname|ssh\/|(systemd\/)?network\/|lab|.*(\.cache|-)$)/;

/** Matches runtime state, which differs merely because the server is running on one of the guests. */
const runtimeFilePattern = /^\/(var\/(run|log)|tmp|shared)\/|\.(pid|lock)$/;

/** Parses the output of list-files.sh into a map from path to file attributes. */
function parseFileListing(listing: string): ReadonlyMap<string, string> {
  const facts = new Map<string, string>();
  for (const [, fact = '', path = ''] of listing.matchAll(/^(.*?) {2,}(\/.*)$/gm))
    if (!identityFilePattern.test(path) && !runtimeFilePattern.test(path))
      facts.set(path, `${facts.get(path) ?? ''} ${fact}`);
  return facts;
}

/** Returns the files that are missing, different or extra on the failing guest, compared with the working one. */
export function diffFileListings(failingListing: string, workingListing: string) {
  const failing = parseFileListing(failingListing);
  const working = parseFileListing(workingListing);
  const shared = [...failing.keys()].filter((path) => working.has(path));
  return {
    missing: [...working.keys()].filter((path) => !failing.has(path)),
    // Each guest may have its own certificate.
    different: shared.filter((path) => failing.get(path) !== working.get(path) && !path.startsWith('/etc/ssl/')),
    extra: [...failing.keys()].filter((path) => !working.has(path)),
  };
}

/**
 * Compares the programs and configuration files on the failing node with those on the working one.
 * @throws LabError
 */
export async function readFileEvidence(hosts: HostPool, server: FailingServer): Promise<readonly FailureEvidence[]> {
  const { node, workingNode, keywords } = server;
  if (workingNode === undefined) return [];
  const input = server.paths.map((path) => `${path}\n`).join('');
  const list = async (name: string) => (await runOrThrow(hosts.host(name), sh(listFiles), { input })).stdout;
  const differences = diffFileListings(...(await Promise.all([list(node), list(workingNode)])));
  const relevance = (path: string) => Number(keywords.some((keyword) => path.includes(keyword)));
  return (['missing', 'different', 'extra'] as const).flatMap((difference) => {
    const paths = differences[difference].toSorted((a, b) => relevance(b) - relevance(a));
    return paths.length > 0 ? { type: 'files', node, workingNode, difference, paths } : [];
  });
}
