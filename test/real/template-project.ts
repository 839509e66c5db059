import { readFileSync } from 'node:fs';
import { execa } from 'execa';
import { expect } from 'vitest';
import { createProject } from './project.ts';

/** Creates a project for a template, with functions that follow the template's README as a user would. */
export function createTemplateProject() {
  const project = createProject();
  const { path, directory } = project;

  /** Runs the commands in a section, and stops at the first that fails. */
  async function followSection(title: string) {
    const readme = readFileSync(path('README.md'), 'utf8');
    const section = readme.split(/^## /m).find((text) => text.startsWith(title)) ?? '';
    const script = [...section.matchAll(/^\$ (.*)/gm)].map(([, line]) => line).join('\n');
    expect(script).toContain('lab ');
    const env = { CI: 'true', XDG_STATE_HOME: path('state') };
    const options = { cwd: directory, env, all: true, reject: false, stdin: 'ignore' } as const;
    const { exitCode, all } = await execa('sh', ['-ec', script], options);
    return { section, exitCode, all };
  }

  return {
    ...project,
    connect: () => followSection('Connect'),
    /** @returns how the commands ended, and the cause that the README promises */
    tryMistake: async () => {
      const { section, exitCode, all } = await followSection('Try a mistake');
      const [, cause = 'a cause in the README'] = /fails with `(.*?)`/.exec(section) ?? [];
      return { exitCode, all, cause };
    },
    failOver: () => followSection('Fail over by hand'),
    undoMistake: () => followSection('Undo the mistake'),
  };
}
