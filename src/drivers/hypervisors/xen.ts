import { broken, type Cause, chaptersAgain, type Check, hintOf, holds } from '../../doctor/checks/check.ts';
import { hostAnswers } from '../../doctor/checks/addresses.ts';
import { capabilitiesFile, dom0StateOf } from '../../facts/dom0.ts';
import type { LabOnHost } from '../../config/lab.ts';
import type { WrittenLab } from '../../config/schema/index.ts';
import { LabError, Refused } from '../../model/errors.ts';
import type { Argv, Reader } from '../../model/host.ts';
import { command } from '../../model/change.ts';
import type { Step } from '../../model/step.ts';
import { type Slot, step } from '../../steps/step.ts';
import { chapterIds } from '../../../recipes/ids.ts';
import type { HypervisorDriver } from './hypervisor-driver.ts';

export const xenHost = {
  name: 'dom0',
  consoles: '/var/log/xen/console',
  bridge: 'xenbr0',
  disks: 'xvd',
  libvirt: 'xen:///system',
  // Milliseconds without a token before the cluster counts a node as dead, as in the cookbook.
  token: 21_000,
} as const;

/** Debian starts the services of Xen with this init script. Other distributions have other names. */
const initScript = '/etc/init.d/xen';

/** systemd makes the unit from the init script while it boots. On a very slow machine, it may give that up. */
const startServices = [command(['systemctl', 'daemon-reload']), command(['systemctl', 'start', 'xen'])];

async function missingDom0(host: Reader): Promise<Cause | undefined> {
  const state = await dom0StateOf(host);
  if (state === 'ready') return undefined;
  if (state === 'without services') {
    const says = `${host.name} is a Xen dom0, but the services of Xen do not run: there is no ${capabilitiesFile}`;
    const cure = (await host.stat(initScript))
      ? chaptersAgain('start them', chapterIds.beforeYouBegin)
      : { says: 'start them', command: 'service xencommons start', where: host.name };
    return { name: 'xen-not-started', says, cure };
  }
  const cure = {
    says: 'boot it under Xen, use KVM (--hypervisor kvm), or a sandbox',
    command: 'lab up --host sandbox',
  };
  const says = `${host.name} is not a Xen dom0: ${capabilitiesFile} does not say control_d`;
  return { name: 'no-dom0', says, cure };
}

/** Checks that the host is a dom0, and starts the services of Xen if its boot has left them out. */
function dom0Ready(slot: Slot): Step {
  const settle = { timeoutMs: 60_000, hint: `on ${slot.on}: journalctl -u xen` };
  return step({ ...slot, title: 'Check that this is a Xen dom0', settle, unsettles: true }, async ({ host }) => {
    const cause = await missingDom0(host);
    if (!cause) return [];
    if (cause.cure.chapters) return startServices;
    throw new Refused(cause.says, hintOf(cause.cure));
  });
}

/** What every Xen driver has in common. @param tool the program that manages the domains */
export const xenDriver = (tool: 'xl' | 'xm') =>
  ({
    modules: ['xen-blkfront', 'xen-netfront'],

    /**
     * With Xen, lab supports one host, one network without NAT, and the cookbook's disks.
     * It does not support cloud images, because lab installs them without a boot loader.
     * A Xen host needs the boot loader's configuration to find the kernel.
     * @returns the path of the first key in lab.yaml that is not supported
     */
    lacks({ image, hosts = {}, network, networks = {}, disks, guests }: WrittenLab) {
      if (image.install.by === 'cloud') return ['image', 'install', 'cloud'];
      if (Object.keys(hosts).length > 1) return ['hosts'];
      if (Object.keys(networks).length > 1) return ['networks'];
      for (const key of ['internet', 'lan'] as const) {
        if (network?.[key]) return ['network', key];
        for (const [name, values] of Object.entries(networks)) if (values[key]) return ['networks', name, key];
      }
      const device = Object.keys(disks).find((name) => disks[name]?.device !== undefined);
      if (device !== undefined) return ['disks', device, 'device'];
      for (const [name, { disk, disks: ownDisks, image: ownImage }] of Object.entries(guests)) {
        if (ownImage?.install.by === 'cloud') return ['guests', name, 'image', 'install', 'cloud'];
        if (disk) return ['guests', name, 'disk'];
        if (Object.keys(ownDisks).length > 0) return ['guests', name, 'disks'];
      }
      return undefined;
    },

    ready: { name: 'dom0', how: dom0Ready },

    /** The first network card of each running domain. Xen calls it `vifID.0`: vif5.0 for the domain with the ID 5. */
    async cards(dom0) {
      const { stdout } = await dom0.read([tool, 'list']);
      const rows = stdout.matchAll(/^(\S+)\s+(\d+)\s+\d+\s+\d+\s+[a-z-]/gm);
      return new Map([...rows].map(([, name = '', id = '']) => [name, [`vif${id}.0`]]));
    },
  }) satisfies Partial<HypervisorDriver>;

export const dom0Answers = (lab: LabOnHost): Check =>
  hostAnswers(lab, async (host) => {
    const cause = await missingDom0(host);
    return cause ? broken(`it answers, but ${cause.says}`, cause) : holds('answers, and is a Xen dom0');
  });

/**
 * The memory that the host has left for guests, in MiB.
 * NaN if xl or xm is not installed, because the step that checks the tools reports that.
 * @param info the command `xl info` or `xm info`
 * @throws LabError if the command does not print free_memory
 */
export async function freeMemoryOf(host: Reader, info: Argv): Promise<number> {
  const { code, stdout, stderr } = await host.read(info);
  const free = /^free_memory\s*:\s*(\d+)\s*$/m.exec(stdout)?.[1];
  if (free === undefined && code !== 127) {
    const why = code === 0 ? 'tells no free_memory' : `exit code ${code}: ${stderr.trim()}`;
    throw new LabError(`${info.join(' ')}: ${why}`, 'try it by hand: is this the dom0, and do its Xen tools work?');
  }
  return Number(free);
}
