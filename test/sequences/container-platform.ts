import { join, resolve } from 'node:path';
import { execa } from 'execa';
import * as fc from 'fast-check';
import type { CliResult } from '../cli/process.ts';
import { buildLabConfig, type LabConfig } from '../rules/lab-files.ts';
import { labEdits } from './edits.ts';
import { listNodes } from './model.ts';
import type { Environment, Kill, Platform } from './platform.ts';
import { bootstrapEdit, mistakes } from './service.ts';

const program = resolve('lab');

async function run(args: readonly string[], { cwd, ...variables }: Environment, kill?: Kill): Promise<CliResult> {
  const [file = program, ...words] = [...(kill?.wrapper ?? []), program, ...args];
  // Node would load these certificates at every start, and lab does not need them.
  const env = { CI: 'true', NODE_EXTRA_CA_CERTS: '', ...variables };
  const { exitCode, signal, stdout, stderr } = await execa(file, words, { cwd, env, reject: false, stdin: 'ignore' });
  return { code: exitCode ?? null, signal: signal ?? null, stdout, stderr };
}

/**
 * Logins, and the daemons that libvirt starts on demand, come and go by themselves. openipmi belongs to a package
 * that the ipmi device needs, and lab never uninstalls packages.
 */
const ignoredUnits = /^(session-|user[@-]|ssh@|virt|libvirtd|systemd-|openipmi)/;

const inventoryScript = `
systemctl list-units --type=service,timer --state=active,failed --no-legend --plain | awk '{ print $1, $3 }'
find /etc/systemd/system ! -type d | sed 's/^/unit file /'
ip -o link show type bridge | awk '{ print "bridge", $2 }'
ip -4 route | sed 's/^/route /'
virsh -c qemu:///system -q list --all | awk '{ print "domain", $2, $3 }'`;

async function readInventory(environment: Environment): Promise<readonly string[]> {
  const { code, stdout } = await run(['sandbox', 'ssh', '--', inventoryScript], environment);
  const lines = code === 0 ? stdout.split('\n') : [];
  return lines.filter((line) => !ignoredUnits.test(line)).sort();
}

/** These keys select another lab, or their samples refer to servers, networks and programs that the tests lack. */
const excludedKeys =
  /^(name|host|directory|hosts|mirror|proxy|clients\.write|cluster\.health)\b|\.(oci|lan|internet|dns|gateway)$/;

/** An edit that replaces Pacemaker with a self-managed service. It uses journald, which needs no installation. */
export const selfManagedService = { cluster: { stack: 'none', health: 'health.sh', units: ['systemd-journald'] } };

function canRun(config: LabConfig): boolean {
  const uses = (key: string) => JSON.stringify(config).includes(`"${key}"`);
  // The virtual IP belongs to the default subnet.
  if (uses('subnet') && uses('resources')) return false;
  return !uses('health') || listNodes(config).includes('molly');
}

/** Containers in a local sandbox. */
export const containerPlatform: Platform = {
  project: 'test/sequences/project',
  config: buildLabConfig({ hypervisor: 'container', 'cluster.resources': 'resources.xml' }),
  edits: [
    ...labEdits.filter((edit) => !Object.keys(edit).some((key) => excludedKeys.test(key))),
    { 'clients.read': 'greeter' },
    { 'cluster.resources': undefined },
    bootstrapEdit,
    { ...bootstrapEdit, 'cluster.rejoin': ['true'], 'cluster.health': 'health.sh' },
    selfManagedService,
  ],
  mistakes,
  canRun,
  hasSandbox: true,
  faults: ['power', 'pause', 'cut', 'standby', 'stop-cluster'],
  kills: fc
    .tuple(fc.constantFrom('KILL', 'INT'), fc.oneof(fc.integer({ min: 5, max: 40 }), fc.integer({ min: 5, max: 200 })))
    .map(([signal, tenths]) => ({ wrapper: ['timeout', '--foreground', '-s', signal, String(tenths / 10)] })),
  selectHost: (name, cwd) => ({ XDG_STATE_HOME: join(cwd, `../state-${name}`) }),
  run,
  readInventory,
};
