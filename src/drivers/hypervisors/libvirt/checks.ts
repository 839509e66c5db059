import { bridgeThere } from '../../../doctor/checks/bridge.ts';
import {
  broken,
  type Check,
  check,
  commandCure,
  firstLine,
  holds,
  namesOf,
  unknown,
} from '../../../doctor/checks/check.ts';
import type { Guest, LabOnHost } from '../../../config/lab.ts';
import type { Reader } from '../../../model/host.ts';
import { guestsRun } from '../guests-run.ts';
import { type HypervisorDriver, isStopped } from '../hypervisor-driver.ts';
import { chapterIds } from '../../../../recipes/ids.ts';
import type { Libvirt } from './connection.ts';

type Tool = Pick<HypervisorDriver, 'argv' | 'stateOf' | 'cards'>;

/** @param driver the package with libvirt's driver for this hypervisor */
export const libvirtChecks = (lab: LabOnHost, libvirt: Libvirt, driver: string, tool: Tool): readonly Check[] => [
  bridgeThere(lab),
  libvirtAnswers(lab, libvirt, driver),
  guestsRun(lab, tool, (host) => specialCauses(host, libvirt, tool)),
  cardsOnBridge(lab, libvirt, tool),
];

/**
 * Checks that libvirt answers, because fence_virtd needs it.
 * systemd may start libvirtd only when somebody connects, so lab connects instead of reading its state.
 */
const libvirtAnswers = (lab: LabOnHost, libvirt: Libvirt, driver: string): Check =>
  check('libvirt', lab, async ({ host }) => {
    const where = host.name;
    const { code, stdout, stderr } = await host.read(libvirt.virsh('list', '--all'));
    if (code === 0) {
      const count = stdout.match(/^ *(\d+|-) /gm)?.length ?? 0;
      return holds(`${libvirt.uri} answers, domains: ${count}`, 'fence_virtd can power guests off');
    }
    const saw = `virsh list: ${firstLine(stderr) || `exit code ${code}`}`;
    if (code === 127) {
      const cure = { says: 'install what the host needs', command: 'lab up' };
      return broken(saw, { name: 'libvirt-missing', says: `libvirt is not installed on ${where}`, cure });
    }
    if (/no connection driver|no hypervisor driver|unable to connect to (xen|libxl|qemu)/i.test(stderr)) {
      const install = `apt-get install ${driver} && systemctl restart libvirtd`;
      return broken(saw.replace('failed to connect to the hypervisor', `no driver for ${libvirt.uri}`), {
        name: 'libvirt-driver-missing',
        says: `libvirt on ${where} has no driver for ${libvirt.uri}`,
        cure: { says: 'install the driver, and start libvirtd again', command: install, where },
      });
    }
    return broken(saw, {
      name: 'libvirtd-down',
      says: `libvirtd does not answer on ${where}, so fence_virtd cannot power guests off`,
      cure: commandCure('start libvirtd', where, ['systemctl', 'start', 'libvirtd']),
    });
  });

/** Causes that only guests of libvirt have: libvirt may not know that a domain runs, or have another uuid for it. */
async function specialCauses(host: Reader, libvirt: Libvirt, { cards }: Tool) {
  const [running, definitions] = await Promise.all([cards(host), libvirt.definitions(host)]);
  return ({ name, uuid }: Guest, state: string | undefined) => {
    if (isStopped(state) && running.has(name)) {
      const restart = `lab ssh ${name} -- poweroff; lab up --only ${chapterIds.boot}`;
      return {
        name: 'made-by-xl',
        says: `${name} was started with xl create, so libvirt and fence_virtd do not see it`,
        cure: { says: 'shut it down, then define and start it in libvirt', command: restart },
      };
    }
    const found = definitions.get(name)?.uuid ?? uuid;
    if (found === uuid) return undefined;
    return {
      name: 'uuid-differs',
      says: `the domain ${name} has the uuid ${found}, and lab.yaml says ${uuid}`,
      cure: { says: 'define the domain again while it is off', command: 'lab down && lab up' },
    };
  };
}

const cardsOnBridge = (lab: LabOnHost, libvirt: Libvirt, { cards }: Tool): Check =>
  check('cards', lab, async ({ host }) => {
    const { bridge } = lab.network;
    const [definitions, running, ports, devices] = await Promise.all([
      libvirt.definitions(host, 'running'),
      cards(host),
      host.list(`/sys/class/net/${bridge}/brif`),
      host.list('/sys/class/net'),
    ]);
    const alive = lab.guests.filter(({ name }) => running.has(name));
    for (const { name, mac } of alive) {
      const interfaces = definitions.get(name)?.interfaces;
      // If libvirt does not know the domain, lab cannot tell its bridge, and assumes the right one.
      const card = interfaces ? interfaces.find((one) => one.mac === mac.toLowerCase()) : { bridge };
      if (card?.bridge !== bridge) {
        const says = card
          ? `${name} was started with its card on ${card.bridge}, not on ${bridge}`
          : `${name} was started with no card with the MAC ${mac}`;
        const cure = { says: 'define its domain again while it is off', command: 'lab down && lab up' };
        return broken(says, { name: 'card-on-another-bridge', says, cure });
      }
      const port = running.get(name)?.[0] ?? '';
      // With `vifname`, a Xen guest's card has another name on the host.
      // lab does not know that name, so it skips the card.
      if (ports && devices?.includes(port) && !ports.includes(port)) {
        const cure = commandCure('attach it', host.name, ['ip', 'link', 'set', 'dev', port, 'master', bridge]);
        const says = `${port}, the card of ${name}, is not attached to ${bridge}`;
        return broken(says, { name: 'card-on-another-bridge', says, cure });
      }
    }
    if (alive.length === 0) return unknown('no guest runs');
    return holds(`${namesOf(alive)} on ${bridge}`, 'their requests reach the bridge');
  });
