import { hash } from 'node:crypto';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { seedSimulatedHost } from '../../src/places/simulator/index.ts';
import { runLab } from '../cli/in-process.ts';
import { createTempDirectory } from '../cli/process.ts';
import { splitWords } from '../simulator/red-hat/world.ts';
import { copyFixture } from '../shared-fixtures.ts';

/** The smallest lab.yaml that builds a lab on a RHEL 5 dom0. */
export const minimalConfig = {
  toolstack: 'xm',
  network: { subnet: '10.20.0.0/24' },
  image: { install: { virtInstall: { location: 'http://server.example/rhel5' } } },
} as const;

function openProject(cwd: string) {
  const world = join(cwd, 'world');
  return {
    cwd,
    /** Returns the local path of a file on dom0 or on a guest. */
    at: (machine: string, path: string) => join(world, machine, path),
    /** Runs a lab command line and returns its exit code with all its output. */
    lab: async (line: string) => {
      const { code, stdout, stderr } = await runLab(splitWords(line), { cwd, LAB_HOST: `simulated:${world}` });
      return { code, stdout, output: stdout + stderr };
    },
    /** Describes the machines' files and what is running, so that a test can show that nothing has changed. */
    describeMachines: () => {
      const { running, machines } = JSON.parse(readFileSync(join(world, 'state.json'), 'utf8')) as Record<
        string,
        unknown
      >;
      const files = readdirSync(world, { recursive: true, withFileTypes: true })
        .filter(
          (entry) => entry.isFile() && entry.parentPath !== world && !entry.parentPath.endsWith('/run/cluster-lab'),
        )
        .map(({ parentPath, name }) => join(parentPath, name));
      const describe = (path: string) => (statSync(path).size > 1e6 ? 'disk' : hash('sha256', readFileSync(path)));
      return { running, machines, files: Object.fromEntries(files.map((path) => [path, describe(path)])) };
    },
  };
}

export type Project = ReturnType<typeof openProject>;

/** Creates a project with this lab.yaml, and a simulated RHEL 5 dom0 as installed. */
export async function createProject(config: object = minimalConfig, cwd = createTempDirectory()): Promise<Project> {
  writeFileSync(join(cwd, 'lab.yaml'), JSON.stringify(config));
  await seedSimulatedHost(join(cwd, 'world'), { era: 'red-hat', hostname: 'ayanami' });
  return openProject(cwd);
}

/** Creates a project whose lab is running, with an rgmanager service named `web`. */
export async function createRunningProject(): Promise<Project> {
  const cwd = createTempDirectory();
  const build = async (directory: string) => {
    const project = await createProject({ ...minimalConfig, cluster: { services: { web: {} } } }, directory);
    const { code, output } = await project.lab('up');
    if (code !== 0) throw new Error(output);
  };
  await copyFixture('rhel5 project', build, cwd);
  const project = openProject(cwd);
  // A lab belongs to the directory in which it was created.
  const creatorPath = project.at('dom0', '/var/lib/cluster-lab/lolcats/made-by');
  writeFileSync(creatorPath, readFileSync(creatorPath, 'utf8').replace(/ in .*/, ` in ${cwd}`));
  return project;
}
