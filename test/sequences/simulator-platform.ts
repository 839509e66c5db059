import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import type { SimulatorState } from '../../src/places/simulator/state.ts';
import { runLab } from '../cli/in-process.ts';
import { runLabProcess } from '../cli/process.ts';
import type { LabConfig } from '../rules/lab-files.ts';
import { labEdits, needsRealGuests, simulatedConfigs } from './edits.ts';
import type { Platform } from './platform.ts';

/** These keys select another lab. */
const identityKeys = ['name', 'host', 'directory', 'hosts.NAME.at'];

/** `image.install: none` requires an image from the user, which a new host does not have. */
const withoutPrebuiltImage = (edit: LabConfig) =>
  Object.fromEntries(Object.entries(edit).filter(([key, value]) => key !== 'image.install' || value !== 'none'));

/** Units, domain configs and network interfaces. The simulator derives its routes from the interfaces' addresses. */
const inventoryDirectories = ['etc/systemd/system', 'etc/init.d', 'etc/xen', 'etc/xen/auto', 'sys/class/net'];

function readInventory(directory: string): readonly string[] {
  if (!existsSync(join(directory, 'state.json'))) return [];
  const { machines, running } = JSON.parse(readFileSync(join(directory, 'state.json'), 'utf8')) as SimulatorState;
  const list = (path: string) => (existsSync(path) ? readdirSync(path) : []);
  const readAddress = (nic: string) => {
    const path = join(directory, 'dom0/sys/class/net', nic, 'ip-address');
    return existsSync(path) ? readFileSync(path, 'utf8').trim() : 'none';
  };
  return [
    ...Object.entries(machines.dom0.services).map(([name, { active }]) => `unit ${name} ${active}`),
    ...Object.keys(running).map((name) => `domain ${name}`),
    ...list(join(directory, 'dom0/sys/class/net')).map((nic) => `address ${nic} ${readAddress(nic)}`),
    ...inventoryDirectories.flatMap((path) => list(join(directory, 'dom0', path)).map((name) => `/${path}/${name}`)),
  ].sort();
}

/** A simulated dom0. */
export const createSimulatorPlatform = (toolstack: keyof typeof simulatedConfigs): Platform => ({
  project: 'examples/resource-agent',
  config: simulatedConfigs[toolstack],
  edits: labEdits.filter((edit) => !identityKeys.some((key) => key in edit)).map(withoutPrebuiltImage),
  canRun: (config) => !needsRealGuests(config),
  mistakes: [],
  hasSandbox: false,
  faults: ['power', 'pause'],
  kills: fc
    .tuple(fc.constantFrom('kill-before', 'kill-during', 'kill-after'), fc.oneof(fc.nat(8), fc.nat(90)))
    .map(([mode, change]) => ({ variables: { LAB_INTERRUPT: `${mode}:${change + 1}` } })),
  selectHost: (name) => ({ LAB_HOST: `simulated:${name}` }),
  copyHost(cwd, from, to) {
    rmSync(join(cwd, to), { recursive: true, force: true });
    if (existsSync(join(cwd, from))) execFileSync('cp', ['-a', '--sparse=always', from, to], { cwd });
  },
  run: (args, environment, kill) =>
    kill ? runLabProcess(args, { ...environment, ...kill.variables }) : runLab(args, environment),
  readInventory: ({ cwd }, host) => Promise.resolve(readInventory(join(cwd, host))),
});
