import { appendFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { createProject } from '../project.ts';

/* The landing gate's check on Pacemaker 3. To run a whole suite on Debian 13, see CONTRIBUTING.md. */

const { lab, path, start } = createProject();
afterAll(() => lab('sandbox', 'destroy', '--yes'));

test('on Debian 13, the web template is predicted to recover, and fails over', async () => {
  await lab('init', '--template', 'web');
  appendFileSync(path('lab.yaml'), 'image: { install: { debian: trixie } }\n');

  const output = await lab('check', '--only', 'risks,power');

  expect(output).toMatch(/^predicted +every service will recover[^]*^ +passed +fails over when node1 loses power/m);
  expect(await lab('ssh', 'node1', '--', 'pacemakerd --version')).toContain('Pacemaker 3.');
});

test('on Debian 13, a resource that can run on only one node is predicted to stay down', async () => {
  await lab('ssh', 'node1', '--', 'for node in node2 node3; do crm_resource --ban -r web --node $node; done');

  const { all } = await start('check', '--only', 'risks');

  expect(all).toMatch(/predicted: .*node1[^]*banned by constraint cli-ban-web-on-node[23]/);
});
