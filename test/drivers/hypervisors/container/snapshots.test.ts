import { existsSync, readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { createContainerSnapshotter } from '../../../../src/drivers/hypervisors/container/snapshots.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { getHostPaths } from '../../../../src/config/paths.ts';
import type { HostReaders, Task } from '../../../../src/model/step.ts';
import { getParentDirectory } from '../../../../src/steps/ownership.ts';
import { createFakeHostRoot, cleanExitResult } from '../fake-host.ts';

const lab = parseLab('hypervisor: container\nguests: {molly: {}, frederick: {}}', 'lab.yaml');
const snapshots = createContainerSnapshotter(lab);
const guestsDirectory = getParentDirectory(lab.image.path);
const owners = ['molly', 'frederick', '@shared'];

/** Fakes a host with two containers and their shared directory. */
function hostWithContainers(virshScript = 'true') {
  const host = createFakeHostRoot({
    systemctl: 'true',
    virsh: `echo "$*" >> "$ROOT/virsh.log"; ${virshScript}`,
  });
  for (const { disk } of lab.guests) host.write(disk, '');
  const readers = {
    host: {
      stat: async (path: string) => existsSync(host.root + path) || undefined,
      readFile: async () => undefined,
      list: async (path: string) => readdirSync(host.root + path),
    },
  };
  return {
    ...host,
    /** Writes a file in each guest and in the shared directory. */
    writeAll: (name: string, text: string) => {
      for (const owner of owners) host.write(`${guestsDirectory}/${owner}/changes/${name}`, text);
    },
    readAll: (name: string) => owners.map((owner) => host.read(`${guestsDirectory}/${owner}/changes/${name}`)),
    runStep: async (step: Task) => {
      const changes = await step.plan(readers as unknown as HostReaders);
      for (const change of changes) if (change.is === 'command') expect(host.run(change.argv)).toEqual(cleanExitResult);
    },
  };
}

test('a restore recovers the named snapshot’s files and removes newer ones', async () => {
  const { writeAll, readAll, runStep } = hostWithContainers();
  for (const name of ['first', 'second']) {
    writeAll('data', name);
    await runStep(snapshots.save(name));
  }

  for (const name of ['second', 'first', 'first']) {
    writeAll('data', 'used');
    writeAll('later', 'used');

    await runStep(snapshots.restore(name));

    expect(readAll('data')).toEqual([name, name, name]);
    expect(readAll('later')).toEqual([undefined, undefined, undefined]);
  }
});

test('a restore power-cycles all guests so that no process keeps newer data', async () => {
  const { writeAll, runStep, read } = hostWithContainers();
  writeAll('data', 'saved');
  await runStep(snapshots.save('clean'));

  await runStep(snapshots.restore('clean'));

  const calls = read('/virsh.log')?.match(/(destroy|start) \w+/g) ?? [];
  expect(calls.slice(0, 2).sort()).toEqual(['destroy frederick', 'destroy molly']);
  expect(calls.slice(2).sort()).toEqual(['start frederick', 'start molly']);
});

test('a guest powered on by fencing during a restore is restored again', async () => {
  const failFirstStart = 'case "$*" in *"start molly") ! mkdir "$ROOT/fenced" 2> /dev/null ;; esac';
  const { writeAll, runStep, read } = hostWithContainers(failFirstStart);
  writeAll('data', 'saved');
  await runStep(snapshots.save('clean'));

  await runStep(snapshots.restore('clean'));

  expect(read('/virsh.log')?.match(/(destroy|start)(?= molly)/g)).toEqual(['destroy', 'start', 'destroy', 'start']);
});

test('leftovers from an interrupted save or restore are never restored', async () => {
  const { writeAll, readAll, runStep, write, read } = hostWithContainers();
  const directory = getHostPaths(lab).snapshots;
  write(`${directory}/.new/gone.tar`, 'left');
  write(`${guestsDirectory}/.new/molly/changes/left`, 'left');
  writeAll('data', 'saved');

  await runStep(snapshots.save('clean'));
  await runStep(snapshots.restore('clean'));

  expect(read(`${directory}/clean/gone.tar`)).toBeUndefined();
  expect(readAll('left')).toEqual([undefined, undefined, undefined]);
});
