import { libvirtUri } from '../../../config/lab.ts';
import { type DomainFacts, parseDomainXml } from '../../../formats/domain-facts.ts';
import { getChildElements, parseXml } from '../../../formats/xml.ts';
import { InvalidInputError, LabError } from '../../../model/errors.ts';
import type { Argv, HostReader } from '../../../model/host.ts';
import { memoize, recentOutputCount } from '../../../util/memoize.ts';
import { savedToFileState } from '../hypervisor-driver.ts';

const libvirtdHint = 'check that libvirtd is running on the host: systemctl status libvirtd';

/** A domain's XML and the values parsed from it. */
type Definition = DomainFacts & { readonly xml: string };

/** The sections of virsh's output. All but `reasons` have one line per domain. */
type VirshListing = Readonly<Record<'reasons' | 'table' | 'uuids' | 'names', string>>;

/**
 * Splits the output of the four commands in such a way that a domain name cannot spoof a line in another section.
 * Table rows start after the dashed line, and virsh ends each list with a blank line.
 * @returns undefined if there is output but no table
 */
function parseListing(stdout: string): VirshListing | undefined {
  const list = String.raw`((?:[^\n]+\n)*)\n?`;
  const parts = new RegExp(String.raw`^([^]*?)\n-+\n${list}${list}${list}`).exec(stdout);
  if (!parts && stdout !== '') return undefined;
  const [, reasons = '', table = '', uuids = '', names = ''] = parts ?? [];
  return { reasons, table, uuids, names };
}

/**
 * Returns a function that maps the table's names, passed in top-to-bottom order, to exact names. The table hides
 * surrounding spaces, so `ann ` looks like `ann`. The name list preserves them and is in the same order, but a
 * domain starting between the two commands can change that order, so it is only used to break ties.
 */
function createNameResolver(list: string): (displayed: string) => string {
  const unused = list.split('\n').filter((name) => name !== '');
  return (displayed) => {
    const index = unused.findIndex((name) => name.replace(/^ +| +$/g, '') === displayed);
    const [exact = displayed] = index === -1 ? [] : unused.splice(index, 1);
    return exact;
  };
}

/**
 * Splits the output of several `dumpxml` commands. Only a parser can tell where a domain ends, because libvirt
 * prints `<metadata>` as it was given, and that may contain `</domain>` on a line of its own.
 * @throws InvalidInputError if the output is not XML
 */
const splitDomainDumps = memoize((stdout): readonly Definition[] => {
  const text = `<domains>${stdout}</domains>`;
  const dumps = getChildElements(parseXml(text, 'domains', 'output')).map(({ start, end }) => text.slice(start, end));
  return dumps.map((xml) => ({ ...parseDomainXml(xml), xml }));
}, recentOutputCount);

/** @throws LabError if the output is not XML */
function parseDomainDumps(stdout: string, host: HostReader): readonly Definition[] {
  try {
    return splitDomainDumps(stdout);
  } catch (error) {
    if (!(error instanceof InvalidInputError)) throw error;
    throw new LabError(`on ${host.name}: virsh dumpxml did not return all domains: ${error.message}`, libvirtdHint);
  }
}

class LibvirtClient {
  readonly uri = libvirtUri;

  /**
   * Builds a virsh command. `-k 0` disables the keepalive, because a busy libvirtd can take over 30 s to respond.
   */
  virshArgv(...args: readonly [string, ...string[]]): Argv {
    return ['virsh', '-k', '0', '-c', this.uri, ...args];
  }

  /**
   * Returns the output of four virsh commands: shutoff reasons, a state table, UUIDs and names. Later commands
   * refer to domains by UUID, because names may contain spaces and the table mangles non-ASCII names.
   */
  async #list(host: HostReader): Promise<VirshListing> {
    // Without --managed-save, virsh prints `shut off` for saved domains.
    const lists = 'list --all --managed-save; list --all --uuid; list --all --name';
    const result = await host.read(this.virshArgv(`domstats --list-shutoff --state; ${lists}`));
    // Exit code 127: virsh is not installed yet, so libvirt has no domains.
    const listing = result.code === 0 || result.code === 127 ? parseListing(result.stdout) : undefined;
    if (listing) return listing;
    const reason =
      result.stderr.trim() ||
      (result.code === 0 ? 'the output contains no list of domains' : `exit code ${result.code}`);
    throw new LabError(`on ${host.name}: virsh list --all failed: ${reason}`, libvirtdHint);
  }

  /**
   * Reads each domain's state, by name: running, idle, paused, in shutdown, shut off, saved, crashed, pmsuspended
   * or dying. One `virsh list` is faster than many `domstate` calls.
   */
  async readStates(host: HostReader): Promise<ReadonlyMap<string, string>> {
    return new Map((await this.#readTable(host)).map(({ name, state }) => [name, state]));
  }

  /** Reads a domain's ID, or undefined if it is off. Shares its command with `readStates`. */
  async readId(host: HostReader, name: string): Promise<string | undefined> {
    return (await this.#readTable(host)).find((row) => row.name === name && row.id !== '-')?.id;
  }

  async #readTable(host: HostReader): Promise<readonly { id: string; name: string; state: string }[]> {
    const { reasons, table, names } = await this.#list(host);
    // State 5 is VIR_DOMAIN_SHUTOFF. Reason 5 is VIR_DOMAIN_SHUTOFF_SAVED: `virsh save` wrote the memory to a file.
    const saved = [...reasons.matchAll(/^Domain: '(.+)'\n +state.state=5\n +state.reason=5$/gm)].map(
      ([, name]) => name,
    );
    // The columns are ID, name and state. A state is one or two words.
    const rows = [...table.matchAll(/^ *(\d+|-) +(\S.*?) +(\S+(?: \S+)?) *$/gm)];
    const refineState = (id: string, name: string, state: string) => {
      if (state !== 'shut off') return state;
      // A shut-off domain that still has an ID is dying and may still be using its disks (seen with libvirt 9.0).
      if (id !== '-') return 'dying';
      return saved.includes(name) ? savedToFileState : state;
    };
    const resolveName = createNameResolver(names);
    return rows.map(([, id = '', displayed = '', state = '']) => {
      const name = resolveName(displayed);
      return { id, name, state: refineState(id, name, state) };
    });
  }

  /** Reads each domain's definition, by name. Uses a single virsh process, because virsh is slow to start. */
  async readDefinitions(
    host: HostReader,
    which: 'defined' | 'running' = 'defined',
  ): Promise<ReadonlyMap<string, Definition>> {
    const uuids = (await this.#list(host)).uuids.match(/^[\da-f]{8}-[\da-f-]{27}$/gm) ?? [];
    if (uuids.length === 0) return new Map();
    const dumps = uuids.map((uuid) => `dumpxml ${which === 'defined' ? '--inactive ' : ''}${uuid}`);
    const { stdout, stderr } = await host.read(this.virshArgv(dumps.join('; ')));
    const domains = parseDomainDumps(stdout, host);
    // A domain that was removed after `virsh list` appears in an error message. If a domain is not mentioned at
    // all, the output is incomplete.
    const printed = new Set(domains.map(({ uuid }) => uuid));
    if (!uuids.every((uuid) => printed.has(uuid) || stderr.includes(uuid)))
      throw new LabError(`on ${host.name}: virsh dumpxml did not return all domains`, libvirtdHint);
    return new Map(domains.map((domain) => [domain.name, domain]));
  }
}

export const libvirtClient = new LibvirtClient();
