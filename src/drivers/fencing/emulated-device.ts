import {
  brokenResult,
  type Problem,
  createDoctorCheck,
  type DoctorCheck,
  createCommandFix,
  okResult,
} from '../checks/check.ts';
import { fencingKeysMatchCheck } from '../checks/keys.ts';
import { readUnitState } from '../../facts/unit-state.ts';
import { addMarkerToScript, renderMarkerLine } from '../../formats/ownership-marker.ts';
import { parseSubnet, type Subnet, numberToIpv4 } from '../../config/addresses.ts';
import { type Guest, type Lab, type LabOnHost, libvirtUri } from '../../config/lab.ts';
import type { ConfigError } from '../../config/config-errors.ts';
import { getHostPaths } from '../../config/paths.ts';
import type { LabSpec } from '../../config/schema/index.ts';
import { decodeText } from '../../model/change.ts';
import type { Host } from '../../model/host.ts';
import {
  type FenceAgentOptions,
  createAgentDriverBase,
  diagnoseFenceDevice,
  type FenceAgent,
  type FencingDriver,
} from './fencing-driver.ts';
import { verifyFencePath, formatCommandTranscript } from './null-test.ts';
import power from './power.sh';
import start from './start-devices.sh';
import type { RequiredProgram } from '../systems/system-driver.ts';
import { runToExit } from '../../util/run-or-throw.ts';
import { labUp } from '../../model/hint.ts';

/** A type of hardware fence device, such as a BMC, that is emulated on the host to control the guests' power. */
interface EmulatedDevice extends Pick<FencingDriver, 'message' | 'packages'> {
  /** The device's name in lab.yaml, also used in its service and file names. */
  readonly name: string;
  /** The fence agent for the device. */
  readonly agent: string;
  /** The program that the agent calls. */
  readonly helperProgram?: RequiredProgram;
  /** Whether one device, such as a PDU, powers all guests. Otherwise there is one device per guest. */
  readonly isShared?: true;
  /** Returns the options that the agent needs in addition to the device address. */
  options(lab: Lab, guest: Guest): FenceAgentOptions;
  /**
   * The scripts to install on the host, keyed by file name. `serve` runs once per device, in a separate directory,
   * and must exec its server. Its environment contains ADDRESS, PASSWORD, GUESTS (outlet numbers and names, as in
   * `1=molly 2=frederick`) and HERE (the script directory).
   */
  readonly scripts: Readonly<Record<string, string>> & { readonly serve: string };
}

/**
 * Returns the agent options for logging in to a device. `password_script` derives the password from the fencing
 * key, which keeps it out of config files.
 */
export const getDeviceLoginOptions = ({ fencing: { key } }: Pick<Lab, 'fencing'>) => ({
  username: 'admin',
  password_script: `sha256sum ${key} | cut -c 1-16`,
});

const getUnitName = ({ name }: EmulatedDevice, lab: Lab) => `lab-${name}-${lab.name}`;
const deviceUnitPath = (device: EmulatedDevice, lab: Lab) => `/etc/systemd/system/${getUnitName(device, lab)}.service`;
const scriptDirectory = ({ name }: EmulatedDevice, lab: Lab) => `${getHostPaths(lab).state}/${name}`;
const faultsPath = (device: EmulatedDevice, lab: Lab) => `${getHostPaths(lab).run}/${getUnitName(device, lab)}`;

/**
 * Allocates device addresses from the top of the subnet. A shared device uses the last address, and per-guest
 * devices count down from there by node ID.
 */
const computeDeviceAddress = ({ isShared }: EmulatedDevice, { broadcast }: Subnet, nodeId: number) =>
  numberToIpv4(broadcast - 1 - (isShared ? 0 : nodeId));
const getDeviceAddress = (device: EmulatedDevice, lab: Lab, { nodeId }: Guest) =>
  computeDeviceAddress(device, parseSubnet(lab.network.subnet) as Subnet, nodeId);

/** Real-world failure modes that an emulated device can reproduce. See power.sh and start-devices.sh. */
const faultDescriptions = {
  late: 'every response is delayed by 3 s',
  slow: 'the guest takes 10 s to power off',
  stuck: 'the device accepts the "off" command but leaves the guest running',
  lies: 'the device reports the guest as off while it is still running',
  'stays-off': 'the guest powers off but never powers back on',
  dead: 'the device does not respond',
  locked: 'the device rejects the password',
} as const;

/** Returns whether a fence device is emulated. Faults can only be injected into emulated devices. */
export const isEmulatedFenceDevice = (device: FencingDriver): boolean => device.misbehaviour !== undefined;

const createDefaultAgent = (device: EmulatedDevice): FenceAgent => ({
  name: device.agent,
  // Install the packages for every device type, so that switching devices does not require a new image.
  packages: ['fence-agents', 'ipmitool', 'snmp'],
  programs: [
    { name: device.agent, packages: ['fence-agents', 'fence-agents-all', 'fence-agents'] },
    ...(device.helperProgram ? [device.helperProgram] : []),
  ],
  timeout: 180,
  typicalSeconds: 10,
  slowStart: true,
  options: (lab, guest) => ({ ip: getDeviceAddress(device, lab, guest), ...device.options(lab, guest) }),
});

/** Creates the driver for an emulated fence device, which runs as a service on the lab's host. */
export function createEmulatedDeviceDriver(device: EmulatedDevice): FencingDriver {
  const { name, packages } = device;
  const driver: FencingDriver = {
    name,
    message: device.message,
    stacks: ['pacemaker', 'none'],
    rules: (spec, hosts) => validateDevice(device, spec, hosts),
    ...createAgentDriverBase(() => createDefaultAgent(device)),
    packages,
    claims: ({ network: { subnet } }) => [
      {
        what: `the fence devices (${device.name}) in ${subnet}`,
        alternative: () => 'network: use a different bridge and subnet',
      },
    ],
    files: (lab) => [...listScriptFiles(device, lab).map(({ path }) => path), deviceUnitPath(device, lab)],
    service: (lab) => ({
      displayName: `the fence devices (${name})`,
      files: listScriptFiles(device, lab),
      unit: getUnitName(device, lab),
      unitFile: deviceUnitPath(device, lab),
      unitText: async () => renderDeviceUnit(device, lab),
    }),
    verifyPath: (lab, pair, request) => verifyFencePath(lab, pair, request, { ...driver, device: name }),
    checks: (lab) => createDeviceChecks(device, lab),

    powersOn: true,
    async test(lab, on, pair, request = driver.request(lab, pair.at, 'status')) {
      const { from, at } = pair;
      const result = await driver.run(on(from.name), request);
      const fault = decodeText(await on(lab.firstHost.name).readFile(`${faultsPath(device, lab)}/${at.name}`))?.trim();
      const cause =
        diagnoseFenceDevice(result, pair, fault) ??
        (await diagnosePowerStatus(on(lab.firstHost.name), device, lab, at));
      return { cause, transcript: formatCommandTranscript(from.name, result, request.input) };
    },

    misbehaviour: {
      kinds: faultDescriptions,
      argv(lab, { name: guest }, kind) {
        const directory = faultsPath(device, lab);
        const unit = getUnitName(device, lab);
        // $0: fault directory; $1: guest; $2: unit; $3: kind.
        // Each guest's fault state is stored in GUEST and GUEST.claims-off (see power.sh).
        const write = kind === undefined ? 'rm -f "$0/$1" "$0/$1.claims-off"' : 'mkdir -p "$0" && echo "$3" > "$0/$1"';
        return ['sh', '-c', `${write} && systemctl restart "$2"`, directory, guest, unit, kind ?? ''];
      },
    },
  };
  return driver;
}

/** Runs power.sh directly, because a device reports "on" even when it cannot read the power state. */
async function diagnosePowerStatus(
  host: Host,
  device: EmulatedDevice,
  lab: Lab,
  { name }: Guest,
): Promise<Problem | undefined> {
  const variables = [`FAULTS=${faultsPath(device, lab)}`, `LIBVIRT_DEFAULT_URI=${libvirtUri}`];
  const argv = ['env', ...variables, 'sh', `${scriptDirectory(device, lab)}/power`, name, 'status'] as const;
  const { stdout, stderr } = await runToExit(host, argv, { timeoutMs: 120_000 });
  if (stdout !== '') return undefined;
  const message = `the fence device cannot read ${name}'s power state: ${stderr.trim()}`;
  return {
    name: 'device-fails',
    message,
    fix: { message: 'make sure libvirtd is running, then reprovision the fence devices', command: labUp },
  };
}

function renderDeviceUnit(device: EmulatedDevice, lab: Lab): string {
  const guestsByAddress = Map.groupBy(lab.guests, (guest) => getDeviceAddress(device, lab, guest));
  const devices = [...guestsByAddress].map(
    ([address, guests]) => `"${address} ${guests.map(({ nodeId, name }) => `${nodeId}=${name}`).join(' ')}"`,
  );
  return `${renderMarkerLine(lab.name)}
[Unit]
Description=Fence devices (${device.name}) of the lab ${lab.name}
After=network-online.target libvirtd.service

[Service]
Type=notify
NotifyAccess=all
Environment=HERE=${scriptDirectory(device, lab)}
Environment=FAULTS=${faultsPath(device, lab)}
Environment=KEY=${lab.fencing.key}
Environment=BRIDGE=${lab.network.bridge}
Environment=LIBVIRT_DEFAULT_URI=${libvirtUri}
RuntimeDirectory=${getUnitName(device, lab)}
WorkingDirectory=%t/${getUnitName(device, lab)}
ExecStart=/bin/bash ${scriptDirectory(device, lab)}/start \
${devices.join(' ')}
Restart=always
`;
}

const listScriptFiles = (device: EmulatedDevice, lab: Lab) =>
  Object.entries({ power, start, ...device.scripts }).map(([file, script]) => ({
    path: `${scriptDirectory(device, lab)}/${file}`,
    mode: 0o644,
    text: addMarkerToScript(lab.name, script),
  }));

function validateDevice(device: EmulatedDevice, { network, guests }: LabSpec, hosts: number): readonly ConfigError[] {
  const path = ['fencing', 'device'];
  if (hosts > 1) return [{ path, message: `"${device.name}" is not supported in a multi-host lab; use "xvm" instead` }];
  if (network.bridge !== undefined) {
    const message = `cannot be set with fence device "${device.name}", which requires a bridge created by lab`;
    return [{ path: [...network.path, 'bridge'], message }];
  }
  const guestsByAddress = new Map(Object.entries(guests).map(([guest, { address }]) => [address, guest]));
  return Object.entries(guests).flatMap(([owner, { nodeId = 0 }]): ConfigError[] => {
    if (nodeId > 255) {
      const expected = `a node ID of at most 255 (each guest's ${device.name} device is numbered by node ID)`;
      return [{ path: ['guests', owner, 'nodeId'], expected }];
    }
    const guest = guestsByAddress.get(computeDeviceAddress(device, network.subnet, nodeId));
    if (guest === undefined) return [];
    const message = `this address is already used by ${owner}'s fence device`;
    return [{ path: ['guests', guest, 'address'], message }];
  });
}

const restartDevicesFix = (device: EmulatedDevice, lab: Lab) =>
  createCommandFix('restart the fence devices', lab.firstHost.name, ['systemctl', 'restart', getUnitName(device, lab)]);

const createDeviceChecks = (device: EmulatedDevice, lab: LabOnHost): readonly DoctorCheck[] => [
  // Restarting the bridge removes the devices' addresses even though their service keeps running.
  createDoctorCheck('listener', lab, async ({ host }) => {
    const [{ active }, addresses] = await Promise.all([
      readUnitState(host, getUnitName(device, lab)),
      host.read(['ip', 'address', 'show']),
    ]);
    const affectedGuest = lab.guests.find(
      (guest) => !addresses.stdout.includes(` ${getDeviceAddress(device, lab, guest)}/`),
    );
    if (active === 'active' && !affectedGuest)
      return okResult(`${getUnitName(device, lab)} is running and all device addresses are assigned`);
    const message = affectedGuest
      ? `${affectedGuest.name}'s fence device has lost its IP address`
      : `the fence devices are down: ${getUnitName(device, lab)} is ${active}`;
    return brokenResult(message, { name: 'devices-off', message, fix: restartDevicesFix(device, lab) });
  }),
  fencingKeysMatchCheck(lab, { unit: getUnitName(device, lab), restartFix: restartDevicesFix(device, lab) }),
];
