import { type DomainFacts, readDomainXml } from '../../../formats/domain-facts.ts';
import { LabError } from '../../../model/errors.ts';
import type { Argv, Reader } from '../../../model/host.ts';
import { savedToFile } from '../hypervisor-driver.ts';

const libvirtdHint = 'is libvirtd running there? systemctl status libvirtd';

/** The XML of a domain, and the facts in it. */
type Definition = DomainFacts & { readonly xml: string };

export class Libvirt {
  readonly uri: string;

  constructor(uri: 'xen:///system' | 'qemu:///system') {
    this.uri = uri;
  }

  /** A virsh command. `-k 0` turns the keepalive off, because a busy libvirtd can take longer than 30 s to answer. */
  virsh(...args: readonly [string, ...string[]]): Argv {
    return ['virsh', '-k', '0', '-c', this.uri, ...args];
  }

  /**
   * Returns the output of three virsh commands: why each domain is off (only for QEMU), a table of the states, and the uuids.
   * lab needs the uuids to name domains in commands, because names may have spaces, and virsh changes names that are not ASCII.
   */
  async #list(host: Reader): Promise<string> {
    // Without --managed-save, virsh prints `shut off` for saved domains.
    const reasons = this.uri.startsWith('qemu') ? 'domstats --list-shutoff --state; ' : '';
    const ran = await host.read(this.virsh(`${reasons}list --all --managed-save; list --all --uuid`));
    // Exit code 127: virsh is not installed yet, so libvirt has no domains.
    if (ran.code === 0 || ran.code === 127) return ran.stdout;
    const why = ran.stderr.trim() || `exit code ${ran.code}`;
    throw new LabError(`on ${host.name}: virsh list --all: ${why}`, libvirtdHint);
  }

  /**
   * The state of each domain, by its name: running, idle, paused, in shutdown, shut off, saved, crashed, pmsuspended, dying.
   * One `virsh list` is quicker than many `domstate`.
   */
  async states(host: Reader): Promise<ReadonlyMap<string, string>> {
    const listed = await this.#list(host);
    // State 5 is VIR_DOMAIN_SHUTOFF. Reason 5 is VIR_DOMAIN_SHUTOFF_SAVED: `virsh save` wrote the memory to a file.
    const saved = [...listed.matchAll(/^Domain: '(.+)'\n +state.state=5\n +state.reason=5$/gm)].map(([, name]) => name);
    // The columns are id, name and state. A state has one or two words.
    const rows = [...listed.matchAll(/^ *(\d+|-) +(\S.*?) +(\S+(?: \S+)?) *$/gm)];
    const stateOf = (id: string, name: string, state: string) => {
      if (state !== 'shut off') return state;
      // A domain that is shut off but still has an id is dying: Xen still uses its disks and its bridge port (seen with libvirt 9.0).
      if (id !== '-') return 'dying';
      return saved.includes(name) ? savedToFile : state;
    };
    return new Map(rows.map(([, id = '', name = '', state = '']) => [name, stateOf(id, name, state)]));
  }

  /** Each domain except dom0, by name. One virsh process prints them all, because starting virsh is slow. */
  async definitions(host: Reader, which: 'defined' | 'running' = 'defined'): Promise<ReadonlyMap<string, Definition>> {
    const uuids = (await this.#list(host)).match(/^[\da-f]{8}-[\da-f-]{27}$/gm) ?? [];
    // The uuid of dom0 has only zeros.
    const guests = uuids.filter((uuid) => /[1-9a-f]/.test(uuid));
    if (guests.length === 0) return new Map();
    const dumps = guests.map((uuid) => `dumpxml ${which === 'defined' ? '--inactive ' : ''}${uuid}`);
    const { stdout, stderr } = await host.read(this.virsh(dumps.join('; ')));
    const printedDomains = stdout.match(/<domain [^]*?<\/domain>/g) ?? [];
    // If a domain was removed after `virsh list`, virsh names it in an error message. If virsh does not mention a domain at all, the
    // output is incomplete.
    const answered = printedDomains.join('') + stderr;
    if (!guests.every((uuid) => answered.includes(uuid)))
      throw new LabError(`on ${host.name}: virsh dumpxml did not print all domains`, libvirtdHint);
    const domains = printedDomains.map((xml) => ({ ...readDomainXml(xml), xml }));
    return new Map(domains.map((domain) => [domain.name, domain]));
  }
}

export const libvirtOfKvm = new Libvirt('qemu:///system');
export const libvirtOfXen = new Libvirt('xen:///system');
