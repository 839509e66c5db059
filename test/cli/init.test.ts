import { mkdirSync, mkdtempSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, type Stream } from 'node:stream';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { initLabFile, validateInitAnswers } from '../../src/cli/commands/init.ts';
import { InvalidInputError, InterruptedError } from '../../src/model/errors.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { templates } from '../../src/config/templates.ts';
import { DEFAULT_INIT_ANSWERS, renderInitialLabYaml } from '../../src/config/initial-lab-yaml.ts';
import { getLabJsonSchema } from '../../src/drivers/lab-schema.ts';

let file: string;

beforeEach(() => {
  file = join(mkdtempSync(join(tmpdir(), 'lab-init-')), 'lab.yaml');
});

/** Creates a terminal that types each answer when its prompt appears. */
function createScriptedTerminal(answers: readonly (readonly [question: string, ...typed: string[]])[], isTTY = true) {
  const stdin = Object.assign(new PassThrough(), { isTTY });
  let output = '';
  const pending = answers.map(([question, ...typed]) => ({ question, typed: [...typed] }));
  const stdout = Object.assign(new PassThrough(), { isTTY, columns: 100 });
  // Like process.stdout, it stays open after a prompt.
  stdout.end = () => stdout;
  stdout.on('data', (data: Buffer) => {
    output += String(data);
    const next = pending[0];
    if (!next || !output.includes(next.question)) return;
    const text = next.typed.shift();
    if (text === undefined) return;
    if (next.typed.length === 0) pending.shift();
    setTimeout(() => stdin.write(text), 50);
  });
  for (const name of ['stdin', 'stdout'] as const) {
    const spy = vi.spyOn<Record<typeof name, Stream>, typeof name>(process, name, 'get');
    spy.mockReturnValue({ stdin, stdout }[name]);
    onTestFinished(() => spy.mockRestore());
  }
  return { output: () => output };
}

it("writes the cookbook's lab without prompting when given --yes", async () => {
  createScriptedTerminal([], false);
  await initLabFile({ yes: true, file });
  expect(readFileSync(file, 'utf8')).toBe(renderInitialLabYaml(DEFAULT_INIT_ANSWERS));
});

it('never prompts without a terminal', async () => {
  createScriptedTerminal([], false);
  await expect(initLabFile({ file })).rejects.toMatchObject({ exitCode: 2, message: expect.stringContaining('--yes') });
  expect(readdirSync(join(file, '..'))).toEqual([]);
});

it('refuses to overwrite a file before it prompts', async () => {
  writeFileSync(file, 'mine');
  const { output } = createScriptedTerminal([]);
  for (const yes of [true, false]) await expect(initLabFile({ yes, file })).rejects.toBeInstanceOf(InvalidInputError);
  expect(readFileSync(file, 'utf8')).toBe('mine');
  expect(output()).toBe('');
});

it('writes the answers, and reports an invalid one immediately so that it can be corrected', async () => {
  const { output } = createScriptedTerminal([
    ['Containers or VMs?', '\r'],
    ['Cluster name', 'dogs\r'],
    ['Number of guests', 'rex, Bad:Name\r'],
    ['a hostname', `${'\x7f'.repeat(8)}lassie\r`],
    ['Memory', '1G\r'],
    ['Host', 'ssh://root@ayanami\r'],
    ['Guest subnet', '\r'],
  ]);
  await initLabFile({ file });
  const lab = parseLab(readFileSync(file, 'utf8'), file);
  expect(lab).toMatchObject({
    name: 'dogs',
    hypervisor: 'container',
    firstHost: { at: 'ssh://root@ayanami' },
    network: { subnet: '192.168.77.0/24' },
  });
  expect(lab.guests.map(({ name, memoryMiB }) => [name, memoryMiB])).toEqual([
    ['rex', 1024],
    ['lassie', 1024],
  ]);
  expect(output()).toContain('Bad:Name');
});

it('accepts a guest count', async () => {
  createScriptedTerminal([
    ['Containers or VMs?', '\r'],
    ['Cluster name', '\r'],
    ['Number of guests', '3\r'],
    ['Memory', '\r'],
    ['Host', '\r'],
    ['Guest subnet', '\r'],
  ]);
  await initLabFile({ file });
  expect(parseLab(readFileSync(file, 'utf8'), file).guests.map(({ name }) => name)).toEqual([
    'node1',
    'node2',
    'node3',
  ]);
});

it('leaves nothing behind when it is interrupted', async () => {
  createScriptedTerminal([
    ['Containers or VMs?', '\r'],
    ['Cluster name', 'dogs\r'],
    ['Number of guests', '\x03'],
  ]);
  await expect(initLabFile({ file })).rejects.toBeInstanceOf(InterruptedError);
  expect(readdirSync(join(file, '..'))).toEqual([]);
});

it('validates the answers together against the lab.yaml rules', () => {
  expect(validateInitAnswers(DEFAULT_INIT_ANSWERS)).toBe(true);
  expect(validateInitAnswers({ ...DEFAULT_INIT_ANSWERS, memory: '1' })).toMatch(
    /^guests\.molly\.memory: found "1", expected a size/,
  );
  expect(validateInitAnswers({ ...DEFAULT_INIT_ANSWERS, guests: ['rex', 'rex'] })).toMatch(/duplicate key "rex"/);
  expect(validateInitAnswers({ ...DEFAULT_INIT_ANSWERS, subnet: '10.0.0.0/30' })).toMatch(/has addresses for only/);
});

it('prints the JSON Schema', () => {
  expect(JSON.parse(JSON.stringify(getLabJsonSchema()))).toMatchObject({ title: 'lab.yaml', type: 'object' });
});

/** Makes an empty directory the current one. */
function enterEmptyDirectory(): void {
  const previous = process.cwd();
  process.chdir(join(file, '..'));
  onTestFinished(() => process.chdir(previous));
}

it.for([...templates.keys()])('copies the %s template as a valid lab with a README and a client', async (template) => {
  enterEmptyDirectory();
  createScriptedTerminal([], false);

  await initLabFile({ template, file: 'lab.yaml' });

  const { clients } = parseLab(readFileSync(file, 'utf8'), file);
  expect(statSync(clients?.read ?? '').mode & 0o100).toBe(0o100);
  expect(readFileSync('README.md', 'utf8')).toMatch(/^## Connect$[^]*^## Try a mistake$/m);
});

it.for([
  ['shop', 'shop'],
  ['.My shop (2)', 'My-shop-2'],
  ['2027', '2027'],
  ['x'.repeat(40), 'x'.repeat(32)],
  ['商店', 'tutorial'],
] as const)('names a template’s lab in the directory %j after it', async ([directory, name]) => {
  enterEmptyDirectory();
  mkdirSync(directory);
  process.chdir(directory);
  createScriptedTerminal([], false);

  await initLabFile({ template: 'web', file: 'lab.yaml' });

  expect(parseLab(readFileSync('lab.yaml', 'utf8'), 'lab.yaml').name).toBe(name);
});

it.for([
  ['a file', () => writeFileSync('read.sh', 'mine')],
  ['a dangling link', () => symlinkSync('elsewhere', 'read.sh')],
] as const)('writes no part of a template if %s is in the way', async ([, create]) => {
  enterEmptyDirectory();
  create();

  const result = initLabFile({ template: 'web', file: 'lab.yaml' });

  await expect(result).rejects.toMatchObject({ exitCode: 2, message: expect.stringContaining('overwrite read.sh') });
  expect(readdirSync('.')).toEqual(['read.sh']);
});

it.for(['nginx', '../examples/etcd', 'constructor', ''])(
  'rejects the template %j and lists the valid ones',
  async (template) => {
    await expect(initLabFile({ template, file: 'lab.yaml' })).rejects.toMatchObject({
      exitCode: 2,
      message: expect.stringContaining('available templates: web, haproxy, postgresql'),
    });
  },
);

it('offers the templates before any other question', async () => {
  enterEmptyDirectory();
  createScriptedTerminal([['Start from:', '\r']]);

  await initLabFile({ file: 'lab.yaml' });

  expect(readdirSync('.')).toContain('web.xml');
});

it("wraps the list of a template's files between words", async () => {
  enterEmptyDirectory();
  const terminal = createScriptedTerminal([]);
  process.stdout.columns = 80;

  await initLabFile({ template: 'postgresql', file: 'lab.yaml' });

  expect(terminal.output()).toMatch(/^Wrote .{1,74}\n {2}resources\.crm and write\.sh\.$/m);
});
