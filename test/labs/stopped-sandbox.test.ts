import { expect, test } from 'vitest';
import type { LabContext } from '../../src/labs/context.ts';
import { explainErrorIfSandboxStopped } from '../../src/places/sandbox/stopped-sandbox.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { CommandLostError, LabError, UnreachableError } from '../../src/model/errors.ts';
import { getSandboxPaths } from '../../src/places/sandbox/host/paths.ts';
import { getLocalMachine } from '../../src/places/sandbox/machines.ts';

const lab = { ...parseLab('hypervisor: container', 'lab.yaml'), machine: getLocalMachine() };
const sandbox = getSandboxPaths(lab.name, lab.machine);

/** Fake file readers, one for each sandbox state. The PID file outlives a killed sandbox. */
const machines = {
  stopped: (path: string) => (path === sandbox.pid ? Buffer.from('42') : undefined),
  running: (path: string) => Buffer.from(path === sandbox.pid ? '42' : `unshare ${sandbox.pid}`),
  unreachable() {
    throw new UnreachableError('server', 'no route to host');
  },
};

function explain(error: Error, machine: keyof typeof machines) {
  const hosts = { host: () => ({ readFile: async (path: string) => machines[machine](path) }) };
  return explainErrorIfSandboxStopped({ session: {}, lab, hosts } as unknown as LabContext, error);
}

const loseCommandOn = (host: string) =>
  new CommandLostError({ host, argv: ['sleep'], stderr: '' }, 'the connection was lost', async () => false);

test.each(['host', 'molly'])('a command on %s has ended if the sandbox has stopped', async (host) => {
  expect(await explain(loseCommandOn(host), 'stopped')).toMatchObject({
    message: `the sandbox stopped while lab was running a command on ${host}`,
    hint: 'to start it, run: lab up',
  });
});

test.each([
  ['the sandbox is still running', loseCommandOn('molly'), 'running'],
  ['the sandbox’s machine is unreachable', loseCommandOn('molly'), 'unreachable'],
  ['the command ran outside the sandbox', loseCommandOn(lab.machine.name), 'stopped'],
  ['no command was lost', new LabError('no quorum'), 'stopped'],
] as const)('the error is kept if %s', async (_, error, machine) => {
  expect(await explain(error, machine)).toBe(error);
});
