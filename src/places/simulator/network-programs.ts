import ipaddr from 'ipaddr.js';
import { UsageError, type ProgramCall, fail, getopt, type ProgramHandler, succeed } from './call.ts';
import type { NetworkInterface } from './domain-xml.ts';
import { getBootStage, listGuestNics, listRunningGuests } from './guests.ts';
import { readIfcfgAddress } from './red-hat/ifcfg.ts';
import { addBridge, getBridgeAddressPath, getBridgeSysfsPath, listLibvirtNetworks } from './networks.ts';
import { isRedHat, readRhelRelease } from './red-hat/release.ts';
import { readPublicHostKey, listSupportedKeyTypes } from './ssh-keys.ts';
import type { SimulatedMachine, SimulatedWorld } from './world.ts';

/**
 * Lists a machine's interfaces. A host's come from /sys, and their addresses from the ifupdown, RHEL or libvirt
 * configuration.
 */
function listInterfaces(machine: SimulatedMachine): readonly NetworkInterface[] {
  if (machine.running) return listGuestNics(machine);
  const directory = '/sys/class/net';
  const configuration = machine.tree.readText('/etc/network/interfaces') ?? '';
  const networks = listLibvirtNetworks(machine.tree);
  const findAddress = (device: string) => {
    if (isRedHat(machine.tree)) return readIfcfgAddress(machine.tree, device, '');
    const assigned = machine.tree.readText(getBridgeAddressPath(device));
    if (assigned) return assigned;
    const network = networks.find(({ bridge }) => bridge === device);
    if (network) return network.address;
    return new RegExp(`^iface ${device} inet static\\n(?:\\s.*\\n)*?\\s+address (\\S+)`, 'm').exec(configuration)?.[1];
  };
  return (machine.tree.list(directory) ?? []).map((device) => ({
    device,
    mac: machine.tree.readText(`${directory}/${device}/address`)?.trim() ?? '',
    bridge: machine.tree.has(`${directory}/${device}/bridge`) ? device : '',
    address: findAddress(device),
  }));
}

/** Lists a machine's IPv4 addresses, excluding loopback. */
export function listIpAddresses(machine: SimulatedMachine): readonly string[] {
  return listInterfaces(machine).flatMap(({ address }) => (address === undefined ? [] : [address.split('/')[0] ?? '']));
}

/** Finds the guest that responds at an address. A guest responds as soon as its network is up. */
export function findGuestByAddress(world: SimulatedWorld, address: string): SimulatedMachine | undefined {
  return listRunningGuests(world).find(
    (guest) =>
      guest.running && getBootStage(world, guest.running) !== 'kernel' && listIpAddresses(guest).includes(address),
  );
}

/**
 * ip(8). Supports the commands handled by `changeBridge`, plus `link set dev X up`,
 * `[-o] [-4] address show [dev X]`, `-4 route show table all` and `link set dev X type bridge mcast_querier 1`.
 */
export const ip: ProgramHandler = (call) => {
  const { machine, args } = call;
  const [object, verb, ...rest] = args.filter((arg) => !arg.startsWith('-'));
  if (object === 'link' && verb === 'set') return setLink(call, rest);
  if (verb === 'add' || verb === 'delete') return changeBridge(call);
  if (object === 'neigh' && verb === 'show') {
    const address = rest.at(-1) ?? '';
    const mac = call.world.faults.neighbours?.[address];
    return succeed(mac && `${address} dev eth0 lladdr ${mac} REACHABLE\n`);
  }
  if (args.join(' ') === '-4 route show table all') return succeed(renderRoutes(machine));
  // Tests supply this command's output.
  if (args.join(' ') === 'maddr show') return succeed(machine.tree.readText('/proc/net/maddr') ?? '');
  const [dev = 'dev', device] = rest;
  if (object !== 'address' || verb !== 'show' || dev !== 'dev')
    throw new UsageError(`ip ${args.join(' ')} is not simulated`);
  const all = [{ device: 'lo', mac: '00:00:00:00:00:00', address: '127.0.0.1/8' }, ...listInterfaces(machine)];
  const found = all.filter((nic) => device === undefined || nic.device === device);
  if (found.length === 0) return fail(1, `Device "${device}" does not exist.`);
  const lines = found.map(({ device: name, mac, address }) => {
    const n = all.findIndex((nic) => nic.device === name) + 1;
    const inet = address === undefined ? '' : `    inet ${address} scope global ${name}`;
    if (args.includes('-o')) return inet && `${n}: ${name}${inet}\\       valid_lft forever preferred_lft forever\n`;
    const type = name === 'lo' ? 'loopback' : 'ether';
    return (
      `${n}: ${name}: <BROADCAST,MULTICAST,UP,LOWER_UP> mtu 1500 state UP\n` +
      `    link/${type} ${mac} brd ff:ff:ff:ff:ff:ff\n` +
      (inet && `${inet}\n`)
    );
  });
  return succeed(lines.join(''));
};

/** Renders the routes to the machine's directly connected subnets. */
function renderRoutes(machine: SimulatedMachine): string {
  const lines = listInterfaces(machine).map(({ device, address }) => {
    if (address === undefined) return '';
    const [source, prefix] = address.split('/');
    const network = ipaddr.IPv4.networkAddressFromCIDR(address).toString();
    return `${network}/${prefix} dev ${device} proto kernel scope link src ${source} \n`;
  });
  return lines.join('');
}

/** `link add name X address MAC type bridge`, `address add ADDRESS dev X` and `link delete dev X`. */
function changeBridge({ machine: { tree }, args }: ProgramCall) {
  const line = args.join(' ');
  const newBridge = /^link add name (\S+) address \S+ type bridge$/.exec(line)?.[1];
  if (newBridge !== undefined) {
    if (tree.has(getBridgeSysfsPath(newBridge))) return fail(2, 'RTNETLINK answers: File exists');
    tree.write(getBridgeAddressPath(newBridge), '');
    addBridge(tree, newBridge, false);
    return succeed();
  }
  const [, address, device] = /^(?:address add (\S+)|link delete) dev (\S+)$/.exec(line) ?? [];
  if (device === undefined) throw new UsageError(`ip ${line} is not simulated`);
  if (!tree.has(getBridgeSysfsPath(device))) return fail(1, `Cannot find device "${device}"`);
  const settings = ['ipv4', 'ipv6'].map((family) => `/proc/sys/net/${family}/conf/${device}`);
  if (address === undefined) for (const path of [getBridgeSysfsPath(device), ...settings]) tree.remove(path);
  else tree.write(getBridgeAddressPath(device), address);
  return succeed();
}

function setLink({ machine }: ProgramCall, words: readonly string[]) {
  const [dev, device = '', type, bridge, option = '', value = ''] = words;
  if (words.join(' ') === `dev ${device} up` && machine.tree.has(getBridgeSysfsPath(device))) {
    machine.tree.write(`${getBridgeSysfsPath(device)}/flags`, '0x1003\n');
    return succeed();
  }
  if (dev !== 'dev' || type !== 'type' || bridge !== 'bridge' || !/^mcast_(querier|snooping)$/.test(option))
    throw new UsageError(`ip link set ${words.join(' ')} is not simulated`);
  const directory = `/sys/class/net/${device}/bridge`;
  if (!machine.tree.has(`/sys/class/net/${device}`)) return fail(1, `Cannot find device "${device}"`);
  if (!machine.tree.has(directory)) return fail(2, 'RTNETLINK answers: Operation not supported');
  machine.tree.write(`${directory}/multicast_${option.slice('mcast_'.length)}`, `${value}\n`);
  return succeed();
}

const ping: ProgramHandler = ({ world, args }) => {
  const options = getopt(args, ['-q', '-n'], ['-c', '-W', '-w', '-I']);
  const [address = ''] = options.operands;
  const isReachable = findGuestByAddress(world, address) !== undefined || listIpAddresses(world.dom0).includes(address);
  const head = `PING ${address} (${address}) 56(84) bytes of data.\n`;
  const tail = (received: number, loss: number) =>
    '\n' +
    `--- ${address} ping statistics ---\n` +
    `1 packets transmitted, ${received} received, ${loss}% packet loss, time 0ms\n`;
  if (!isReachable) return { code: 1, stdout: head + tail(0, 100) };
  return succeed(`${head}64 bytes from ${address}: icmp_seq=1 ttl=64 time=0.412 ms\n${tail(1, 0)}`);
};

/** ssh-keyscan(1) `-t TYPE ADDRESS…`. Old versions exit with 0 even if no host responded. */
const sshKeyscan: ProgramHandler = ({ world, machine, args }) => {
  const options = getopt(args, [], ['-T', '-t', '-p']);
  const type = options.value('-t') ?? 'ed25519';
  const isRhel = isRedHat(machine.tree);
  if (!listSupportedKeyTypes(machine.tree).includes(type)) return fail(1, `Unknown key type ${type}`);
  const responses = options.operands.flatMap((address) => {
    const guest = findGuestByAddress(world, address);
    const key = guest && isSshdListening(world, guest) ? readPublicHostKey(guest.tree, type) : undefined;
    if (key === undefined || !guest) return [];
    const banner = isRedHat(guest.tree) ? readRhelRelease(guest.tree).ssh : 'OpenSSH_9.2p1 Debian-2+deb12u7';
    return [
      { key: `${address} ssh-${type} ${key}\n`, message: `# ${address}${isRhel ? '' : ':22'} SSH-2.0-${banner}\n` },
    ];
  });
  return {
    code: responses.length > 0 || isRhel ? 0 : 1,
    stdout: responses.map(({ key }) => key).join(''),
    stderr: responses.map(({ message }) => message).join(''),
  };
};

/** Whether sshd is accepting connections. It starts late in the boot and needs a host key. */
export function isSshdListening(world: SimulatedWorld, guest: SimulatedMachine): boolean {
  const hasReachedSshd = guest.running && ['sshd', 'booted'].includes(getBootStage(world, guest.running));
  const isRunning = (guest.state.services.ssh ?? guest.state.services.sshd)?.active === 'active';
  return (
    Boolean(hasReachedSshd) &&
    isRunning &&
    listSupportedKeyTypes(guest.tree).some((type) => readPublicHostKey(guest.tree, type) !== undefined)
  );
}

const ss: ProgramHandler = ({ machine, args }) => {
  const options = getopt(args, ['-a', '-l', '-n', '-u', '-t', '-p', '-H']);
  const listening = Object.values(machine.state.services).filter(
    ({ active, listener, xvmd }) => active === 'active' && listener && !xvmd,
  );
  const header = 'State  Recv-Q Send-Q Local Address:Port Peer Address:Port Process\n';
  // There are no TCP connections in the simulation.
  if (!options.has('-u')) return succeed(options.has('-H') ? '' : header);
  const lines = listening.map(({ pid, listener }) => {
    const users = options.has('-p') ? `users:(("fence_virtd",pid=${pid},fd=6))` : '';
    return `UNCONN 0      0            0.0.0.0:${listener?.port}      0.0.0.0:*    ${users}\n`;
  });
  const dns = listLibvirtNetworks(machine.tree)
    .filter(({ bridge }) => machine.tree.has(`/sys/class/net/${bridge}`))
    .map(({ address }) => `UNCONN 0      0      ${address.split('/')[0]}:53 0.0.0.0:*\n`);
  return succeed((options.has('-H') ? '' : header) + [...dns, ...lines].join(''));
};

/** `sysctl -w net.ipv4.conf.INTERFACE.NAME=VALUE` */
const sysctl: ProgramHandler = ({ machine: { tree }, args }) => {
  const [, key, nic = '', value] = /^-w (net\.ipv[46]\.conf\.([^.]+)\.\w+)=(\d)$/.exec(args.join(' ')) ?? [];
  if (key === undefined) throw new UsageError(`sysctl ${args.join(' ')} is not simulated`);
  const path = `/proc/sys/${key.replaceAll('.', '/')}`;
  if (!tree.has(getBridgeSysfsPath(nic))) return fail(1, `sysctl: cannot stat ${path}: No such file or directory`);
  tree.write(path, `${value}\n`);
  return succeed(`${key} = ${value}\n`);
};

/** curl(1) on a machine that cannot reach any server. */
const curl: ProgramHandler = ({ input }) => {
  const url = URL.parse(/^url = "(.*)"$/m.exec(String(input))?.[1] ?? '');
  return url ? fail(6, `curl: (6) Could not resolve host: ${url.host}`) : fail(2, 'curl: no URL specified!');
};

export const networkPrograms: Readonly<Record<string, ProgramHandler>> = {
  curl,
  ip,
  ping,
  ss,
  'ssh-keyscan': sshKeyscan,
  sysctl,
};
