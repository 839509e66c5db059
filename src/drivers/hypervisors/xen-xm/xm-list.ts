import { LabError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';
import type { DomainIdentity } from '../domains.ts';

/**
 * The flags in the State column of `xm list`, in order of precedence. A domain can have several, such as `s` and
 * `c` after a crash.
 */
const stateFlags = [
  ['d', 'dying'],
  ['c', 'crashed'],
  ['s', 'shutdown'],
  ['p', 'paused'],
] as const;
const header = /^[ \t]*Name[ \t]+ID[ \t]+Mem\S*[ \t]+VCPUs[ \t]+State[ \t]+Time/im;
/** The columns are name, ID, memory, VCPUs and state. A domain that is off has no ID, so this does not match it. */
const row = /^[ \t]*(\S+)[ \t]+\d+[ \t]+\d+[ \t]+\d+[ \t]+([rbpscd-]+)[ \t]+\d/gm;

/**
 * Parses each domain's state from `xm list`. A domain with `r`, `b` or no flags is running: `b` (blocked) only
 * means that it is waiting for an interrupt.
 */
export function parseXmList(stdout: string): ReadonlyMap<string, string> {
  // Skips everything above the header.
  const [, ...table] = stdout.split(header);
  const parseState = (stateLetters: string) =>
    stateFlags.find(([letter]) => stateLetters.includes(letter))?.[1] ?? 'running';
  return new Map([...table.join('').matchAll(row)].map(([, name = '', state = '']) => [name, parseState(state)]));
}

/**
 * Parses `xm list --long`, which prints one S-expression per domain:
 * `(domain (domid 1) (uuid …) (name molly) … (device (vif (mac …) …)) …)`.
 */
export function parseXmLongList(stdout: string): readonly DomainIdentity[] {
  const domains = stdout.split(/^\(domain\b/m).slice(1);
  return domains.flatMap((domain) => {
    const [name, uuid] = ['name', 'uuid'].map((key) => new RegExp(`\\(${key} ([^\\s()]+)\\)`).exec(domain)?.[1]);
    const macs = [...domain.matchAll(/\(mac ([^\s()]+)\)/g)].map(([, mac = '']) => mac);
    // A disk is `(uname tap:aio:PATH)`.
    const disks = [...domain.matchAll(/\(uname '?(?:\w+:)*(\/[^()']+)/g)].map(([, path = '']) => path);
    return name === undefined ? [] : [{ name, macs, uuid, disks }];
  });
}

export const readXmDomains = async (dom0: HostReader) => parseXmLongList(await runXmList(dom0, '--long'));
export const readXmDomainStates = async (dom0: HostReader) => parseXmList(await runXmList(dom0));

/** Reads a running domain's current size. Returns undefined if it is not running. */
export async function readXmDomainSize(dom0: HostReader, name: string) {
  // The columns of `xm list` are name, ID, memory in MiB, and VCPUs.
  const [, memory, vcpus] = new RegExp(`^${name} +\\d+ +(\\d+) +(\\d+) `, 'm').exec(await runXmList(dom0)) ?? [];
  return memory === undefined ? undefined : { memoryMiB: Number(memory), vcpus: Number(vcpus) };
}

/** @throws LabError if xm fails, because an empty list would imply that no domains are running */
async function runXmList(dom0: HostReader, ...options: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await dom0.read(['xm', 'list', ...options]);
  // Exit code 127: xm is not installed. The step that checks the tools reports that.
  if (code === 0 || code === 127) return stdout;
  const reason = stderr.trim() || `exit code ${code}`;
  throw new LabError(
    `on ${dom0.name}: xm list failed: ${reason}`,
    'check that xend is running on the host: service xend status',
  );
}
