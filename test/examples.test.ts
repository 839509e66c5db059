import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { buildRecipeChapters } from '../recipes/index.ts';
import { getDrivers } from '../src/drivers/index.ts';
import { loadLabConfig } from '../src/labs/lab-file.ts';

const files = readdirSync('examples')
  .map((name) => (name.endsWith('.yaml') ? `examples/${name}` : `examples/${name}/lab.yaml`))
  .filter((file) => existsSync(file));

test.each(files)('%s is valid and all files that it refers to exist', (file) => {
  const lab = loadLabConfig({ file });

  expect(() => [buildRecipeChapters(lab), lab.resources?.text()]).not.toThrow();
  expect([lab.clients?.write, lab.clients?.read].filter((path) => path !== undefined && !existsSync(path))).toEqual([]);
});

test.each(files)('%s names no server, or tells the reader to replace its name', (file) => {
  const text = readFileSync(file, 'utf8');

  const servers = text.replaceAll(/#.*/g, '').match(/(?<=:\/\/(\w+@)?)[\w.-]+(?![\w.-]*@)/g) ?? [];

  const advice = /^# Replace .*/m.exec(text)?.[0] ?? '';
  expect(servers.filter((server) => !advice.includes(server))).toEqual([]);
});

test("the kickstart file for the cookbook's guests installs everything that lab needs", () => {
  const lab = loadLabConfig({ file: 'examples/document.yaml' });
  const [settings = '', packages = ''] = readFileSync('examples/guest.ks', 'utf8').split('%packages\n');
  expect(packages.split('\n')).toEqual(expect.arrayContaining([...getDrivers(lab).cluster.packages(lab)]));
  // lab waits for the domain to shut down, and the cookbook warns about the other two.
  expect(settings.split('\n')).toEqual(
    expect.arrayContaining(['poweroff', 'firewall --disabled', 'selinux --permissive']),
  );
});
