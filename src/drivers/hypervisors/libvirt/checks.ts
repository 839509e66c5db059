import { bridgeCheck } from '../../checks/bridge.ts';
import {
  brokenResult,
  type Problem,
  type DoctorCheck,
  createDoctorCheck,
  createCommandFix,
  getFirstLine,
  okResult,
} from '../../checks/check.ts';
import type { Guest, LabOnHost } from '../../../config/lab.ts';
import { readUnfinishedRestore } from '../../../facts/unfinished-restore.ts';
import { describeUnfinishedSave, readUnfinishedSave } from '../../../facts/unfinished-save.ts';
import type { HostReader } from '../../../model/host.ts';
import { nicsOnBridgeCheck } from '../nics-on-bridge.ts';
import { guestsRunningCheck, findUuidMismatch } from '../guest-checks.ts';
import type { HypervisorDriver } from '../hypervisor-driver.ts';
import { libvirtClient } from './connection.ts';
import { labRestart, labUp } from '../../../model/hint.ts';

type Tool = Pick<HypervisorDriver, 'argv' | 'readState' | 'readNics'>;

/** Lists the `lab doctor` checks for libvirt and its domains. */
export const listLibvirtChecks = (lab: LabOnHost, tool: Tool): readonly DoctorCheck[] => [
  bridgeCheck(lab),
  libvirtRespondingCheck(lab),
  guestsRunningCheck(lab, tool, (host) => createLibvirtCauseFinder(host, lab)),
  nicsOnBridgeCheck(lab, tool, (host) => libvirtClient.readDefinitions(host, 'running')),
];

/**
 * Checks that libvirt is responding, as fence_virtd depends on it. libvirtd may be socket-activated, so this
 * connects to it rather than reading its unit state.
 */
const libvirtRespondingCheck = (lab: LabOnHost): DoctorCheck =>
  createDoctorCheck('libvirt', lab, async ({ host }) => {
    const where = host.name;
    const { code, stdout, stderr } = await host.read(libvirtClient.virshArgv('list', '--all'));
    if (code === 0) {
      const count = stdout.match(/^ *(\d+|-) /gm)?.length ?? 0;
      return okResult(`${libvirtClient.uri} is responding, domains: ${count}`, 'fence_virtd can power guests off');
    }
    const observed = `virsh list: ${getFirstLine(stderr) || `exit code ${code}`}`;
    if (code === 127) {
      const fix = { message: 'install the required host packages', command: labUp };
      return brokenResult(observed, { name: 'libvirt-missing', message: `libvirt is not installed on ${where}`, fix });
    }
    if (/no connection driver|no hypervisor driver|unable to connect to qemu/i.test(stderr)) {
      const install = 'apt-get install qemu-system-x86 && systemctl restart libvirtd';
      return brokenResult(
        observed.replace('failed to connect to the hypervisor', `no driver for ${libvirtClient.uri}`),
        {
          name: 'libvirt-driver-missing',
          message: `libvirt on ${where} has no driver for ${libvirtClient.uri}`,
          fix: { message: 'install the driver and restart libvirtd', command: install, where },
        },
      );
    }
    return brokenResult(observed, {
      name: 'libvirtd-down',
      message: `libvirtd is not responding on ${where}, so fence_virtd cannot power off guests`,
      fix: createCommandFix('start libvirtd', where, ['systemctl', 'start', 'libvirtd']),
    });
  });

/** Detects an unfinished save or restore, during which guests must not be started or resumed individually. */
async function detectUnfinishedSnapshot(host: HostReader, lab: LabOnHost): Promise<Problem | undefined> {
  const [saving, restoring] = await Promise.all([readUnfinishedSave(host, lab), readUnfinishedRestore(host, lab)]);
  const fix = { message: 'finish the interrupted snapshot operation', command: labUp };
  if (restoring !== undefined)
    return { name: 'restore-unfinished', message: `snapshot "${restoring}" is only partially restored`, fix };
  return saving === undefined ? undefined : { name: 'save-unfinished', message: describeUnfinishedSave(saving), fix };
}

/** Detects unfinished snapshots and UUID mismatches, which with libvirt can also affect a domain that is off. */
async function createLibvirtCauseFinder(host: HostReader, lab: LabOnHost) {
  const [definitions, unfinished] = await Promise.all([
    libvirtClient.readDefinitions(host),
    detectUnfinishedSnapshot(host, lab),
  ]);
  const fix = { message: 'restart the guests to update their libvirt definitions', command: labRestart };
  return (guest: Guest) => unfinished ?? findUuidMismatch(guest, definitions.get(guest.name)?.uuid, fix);
}
