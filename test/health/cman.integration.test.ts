import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { createRunningProject, type Project } from '../rhel5/simulated-dom0.ts';
import { openWorld } from '../simulator/red-hat/world.ts';
import { type BrokenLab, expectCommandsAgree, type LineRunner } from './broken-labs.ts';

/* The broken labs that cman can have. test/real/containers/health.test.ts has those of Pacemaker. */

const toRunner =
  ({ lab }: Project): LineRunner =>
  async (line) => {
    let result = { code: 0 as number | null, stdout: '', output: '' };
    for (const call of line.split(' && ')) if (result.code === 0) result = await lab(call.replace(/^lab /, ''));
    return result;
  };

const runOn = (project: Project, machine: string, line: string) => openWorld(project.at('', ''), 40).sh(machine, line);

async function loseNodeWithoutFencing(project: Project): Promise<void> {
  writeFileSync(project.at('molly', '/etc/cluster/fence_xvm.key'), 'bad\n');
  await runOn(project, 'dom0', 'xm destroy frederick');
}

const brokenLabs: readonly (Omit<BrokenLab, 'damage'> & { damage: (project: Project) => Promise<unknown> })[] = [
  {
    name: 'a node that has left',
    damage: async (project) => {
      for (const service of ['rgmanager', 'gfs2', 'cman']) await runOn(project, 'frederick', `service ${service} stop`);
    },
    message: 'missing from the cluster: frederick',
    isRepairedByUp: true,
  },
  {
    name: 'a dead cluster daemon',
    damage: (project) => runOn(project, 'frederick', 'killall fenced'),
    message: 'fenced dead but pid file exists',
    breaksFencing: true,
  },
  {
    name: 'a dead fence daemon',
    damage: (project) => runOn(project, 'dom0', 'killall fence_xvmd'),
    message: 'fence_xvmd is not running',
    // The fence test starts a daemon of its own.
    skipped: ['fence-test'],
    isRepairedByUp: true,
  },
  {
    name: 'a pending fencing',
    damage: loseNodeWithoutFencing,
    message: 'fencing of frederick is pending',
    // Both find the wrong key first.
    skipped: ['fence-test', 'up'],
  },
];

test.for(brokenLabs)('with $name, the commands agree, and their fix repairs the lab', async (broken) => {
  const project = await createRunningProject();

  await expectCommandsAgree(toRunner(project), { ...broken, damage: () => broken.damage(project) });
});

test.for(['down', 'destroy --yes'])('lab %s powers off a node that waits for a fencing, and says so', async (line) => {
  const project = await createRunningProject();
  await loseNodeWithoutFencing(project);

  const { code, output } = await project.lab(line);

  expect(output).toContain('molly was powered off because it could not leave the cluster');
  expect([code, project.describeMachines().running]).toEqual([0, {}]);
});
