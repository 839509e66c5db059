import { appendFileSync, readFileSync } from 'node:fs';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { templates } from '../../../src/config/templates.ts';
import { createProject } from '../project.ts';

/* Follows each template's README on both Debian releases. */

const labs = ['bookworm', 'trixie'].flatMap((release) => [...templates.keys()].map((name) => ({ name, release })));

describe.for(labs)('the $name template on $release', ({ name, release }) => {
  const { lab, path, directory } = createProject();

  /** Runs the commands in a section of the README, and stops at the first that fails. */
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

  beforeAll(async () => {
    await lab('init', '--template', name);
    appendFileSync(path('lab.yaml'), `image: { install: { debian: ${release} } }\n`);
  });
  afterAll(() => lab('sandbox', 'destroy', '--yes'));

  test('passes the default check', { timeout: 3_600_000 }, async () => {
    expect(await lab('check')).toMatch(/^ {2}passed .* loses power/m);
  });

  test('can be reached as its README says, also after a shutdown', async () => {
    await lab('down');
    await lab('up');

    const { exitCode, all } = await followSection('Connect');

    expect(exitCode, all).toBe(0);
  });

  test('fails with the documented cause after the mistake in its README', async () => {
    const { section, exitCode, all } = await followSection('Try a mistake');

    const [, cause = 'a cause in the README'] = /fails with `(.*?)`/.exec(section) ?? [];
    expect(all).toContain(cause);
    expect(exitCode, all).toBe(1);
  });
});
