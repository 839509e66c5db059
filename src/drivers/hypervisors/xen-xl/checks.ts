import { chapterIds } from '../../../model/ids.ts';
import type { Guest, LabOnHost } from '../../../config/lab.ts';
import { bridgeCheck } from '../../checks/bridge.ts';
import {
  brokenResult,
  type Problem,
  createRerunChaptersFix,
  type DoctorCheck,
  createDoctorCheck,
  okResult,
} from '../../checks/check.ts';
import { readUnitState } from '../../../facts/unit-state.ts';
import type { HostReader } from '../../../model/host.ts';
import { nicsOnBridgeCheck } from '../nics-on-bridge.ts';
import { guestsRunningCheck, findUuidMismatch } from '../guest-checks.ts';
import { type HypervisorDriver, isDomainAlive, savedToFileState } from '../hypervisor-driver.ts';
import { dom0ReachableCheck } from '../xen/dom0.ts';
import { planBridgeIsolation } from './bridge.ts';
import { getXlGuestUnitName, xendomainsSavePath } from './guest-unit.ts';
import { readXlDomains } from './xl-list.ts';
import { advise, labRestart, labUp } from '../../../model/hint.ts';

export const listXlChecks = (
  lab: LabOnHost,
  tool: Pick<HypervisorDriver, 'argv' | 'readState' | 'readNics'>,
): readonly DoctorCheck[] => [
  dom0ReachableCheck(lab),
  bridgeCheck(lab),
  ...(lab.network.made ? [bridgeIsolationCheck(lab)] : []),
  guestsRunningCheck(lab, tool, (host) => createXlCauseFinder(host, lab)),
  nicsOnBridgeCheck(
    lab,
    tool,
    async (host) => new Map((await readXlDomains(host)).map((domain) => [domain.name, domain])),
  ),
];

/** Linux enables forwarding on all interfaces when a program such as Docker sets net.ipv4.ip_forward. */
const bridgeIsolationCheck = (lab: LabOnHost): DoctorCheck =>
  createDoctorCheck('privacy', lab, async ({ host }) => {
    const { bridge } = lab.network;
    if ((await planBridgeIsolation(host, bridge)).length === 0)
      return okResult(`forwarding and IPv6 are disabled on ${bridge}`);
    const message = `${bridge} is not private: ${host.name} forwards the guests' traffic or accepts IPv6 from them`;
    return brokenResult(message, {
      name: 'bridge-not-private',
      message,
      fix: createRerunChaptersFix('isolate the bridge', chapterIds.prerequisites),
    });
  });

/** Detects problems that are specific to xl guests. */
async function createXlCauseFinder(host: HostReader, { guests }: LabOnHost) {
  const [domains, ...units] = await Promise.all([
    readXlDomains(host),
    ...guests.map((guest) => readUnitState(host, getXlGuestUnitName(guest))),
  ]);
  return (guest: Guest, state: string | undefined): Problem | undefined => {
    if (state === savedToFileState) return createXendomainsSavedCause(guest);
    if (!isDomainAlive(state)) return undefined;
    const found = domains.find(({ name }) => name === guest.name)?.uuid;
    const command = `xl shutdown ${guest.name}`;
    const fix = {
      message: advise('if you started this Xen domain, shut it down before rerunning ', labUp),
      command,
      where: host.name,
    };
    return (
      findUuidMismatch(guest, found, fix) ??
      (units[guests.indexOf(guest)]?.isOff ? createOutsideUnitCause(guest) : undefined)
    );
  };
}

export const createOutsideUnitCause = ({ name }: Guest): Problem => ({
  name: 'outside-its-unit',
  message:
    `${name} was started outside its systemd unit, ` +
    'so logging out of dom0 may disconnect its disks, and xendomains may suspend it',
  fix: { message: 'restart the guest under its systemd unit', command: labRestart },
});

export const createXendomainsSavedCause = (guest: Guest): Problem => ({
  name: 'guest-saved',
  message: `${guest.name} was saved by xendomains, and resuming a node with stale state is unsafe`,
  fix: {
    message: advise('discard the saved state (equivalent to a power loss) before rerunning ', labUp),
    command: `rm ${xendomainsSavePath(guest)}`,
    where: guest.host,
  },
});
