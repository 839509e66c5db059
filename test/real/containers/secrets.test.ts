import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { inspect } from 'node:util';
import type { Command } from 'commander';
import { execa } from 'execa';
import { afterAll, expect, test } from 'vitest';
import { escapeXml } from '../../../src/formats/xml.ts';
import { openLab } from '../../../src/open-lab.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import { quoteArgv } from '../../../src/model/quote.ts';
import { createProject } from '../project.ts';
import { type CanaryCall, canaryCalls, listCliCommands } from './canary-commands.ts';
import { plantSecret, secretCommands, secretSettings } from '../../model/sample-secrets.ts';

/*
 * Plants a canary in every place where a user can write a secret, runs every command in every output mode, and
 * searches for the canaries.
 */

const project = createProject();
const env = { ...process.env, XDG_STATE_HOME: project.path('state'), NODE_EXTRA_CA_CERTS: '', SHOP_TOKEN: 'Zebra9env' };
afterAll(() => project.lab('destroy', '--yes'));

/** Both ends are recognisable, so a canary is found even if it is escaped or truncated. */
const createCanary = (field: string) => `Zebra9${field} it's "<&> Zebra9`;
const findLeaks = (text: string) =>
  text
    .split('\n')
    .filter((line) => line.includes('Zebra9'))
    .map((line) => /.{0,80}Zebra9.{0,80}/.exec(line)?.[0]);

const fenceSecrets = ['password', 'passwd', 'snmp_priv_passwd', 'community', 'api_key', 'token'];
const resourceSecrets = {
  db_pass: createCanary('db'),
  url: 'db://ada:Zebra9url@db/',
  conninfo: 'password=Zebra9conn',
  options: '--requirepass Zebra9redis --auth-token Zebra9option',
  erlang_cookie: 'Zebra9cookie',
  unheard_of: 'Zebra9QXWV7ZKLMP3RTYUB',
};

const plantAll = (layouts: readonly string[], place: string) =>
  layouts.map((layout, n) => plantSecret(layout, `Zebra9${place}${n}x`)).join('\n');

/** Returns bash code that has a secret in every layout, and prints each without anything that marks it. */
const leakCommands = (place: string) => `if false; then
${plantAll(secretCommands, place)}
fi
for n in $(seq 0 ${secretCommands.length - 1}); do echo "${place} got Ze""bra9${place}$n""x"; done`;

/** Logs its secrets, and records the arguments of the guest's processes. */
const leakInGuest = (place: string) =>
  `#!/bin/bash\n{ ${leakCommands(place)}; } | logger --stderr; cat /proc/[0-9]*/cmdline >> /root/arguments; true`;

/** After the first few, every third write fails. lab cannot learn its secrets, so only their layout marks them. */
const writeClient = `#!/bin/sh
[ $(($1 % 3)) != 0 ] || [ $(wc -l < numbers) -lt 5 ] ||
  { printf 'error: \\357\\277\\276 password=Ze''bra9failed\\n' >&2; exit 1; }
echo "$1" >> numbers
echo "db://ada:Ze""bra9instance@db/"
`;

/** Records its arguments, and prints and logs its secrets without their names, so that no pattern can find them. */
const fenceAgent = `#!/bin/sh
echo "called with: $*" >> /root/arguments
[ $# = 0 ] || exec fence_ipmilan "$@"
options=$(cat)
echo "$options" | sed -n 's/^[a-z_]*=Zebra/agent got Zebra/p' | logger --stderr
echo "$options" | grep -v Zebra | fence_ipmilan
`;

/** Logs the arguments of every process that lab starts. */
const spawnLogger = `const { prototype } = require('node:child_process').ChildProcess;
const { spawn } = prototype;
prototype.spawn = function (options) {
  require('node:fs').appendFileSync(__dirname + '/out/argv.log', options.args.join(' ') + '\\n');
  return spawn.call(this, options);
};`;

function writeProject(): void {
  const options = JSON.stringify(Object.fromEntries(fenceSecrets.map((name) => [name, createCanary(name.slice(-3))])));
  const pairs = Object.entries(resourceSecrets).map(
    ([name, value]) => `<nvpair id="${name}" value="${escapeXml(value)}" name="${name}"/>`,
  );
  project.write(
    'lab.yaml',
    `name: canary
hypervisor: container
guests:
  molly: { setup: { run: [${JSON.stringify(leakInGuest('guest'))}] } }
  frederick: {}
disks: {}
# root logs in with Zebra9comment
setup:
  files:
    - { from: db.conf, to: /etc/db.conf }
    - { from: db.key, to: /etc/db.key }
  run:
    - ${JSON.stringify(leakInGuest('setup'))}
    - grep -ho 'Ze[b]ra9[[:alnum:]]*' /etc/db.conf /etc/db.key | logger # Zebra9comment
cluster:
  resources: db.xml
  bootstrap:
    - |
      ${leakInGuest('bootstrap').replaceAll('\n', '\n      ')}
fencing: { device: ipmi, agent: ./fence_canary, options: ${options} }
`,
  );
  project.write(
    'db.xml',
    `<configuration><resources><primitive id="db" class="ocf" provider="heartbeat" type="Dummy">
<instance_attributes id="db-options">${pairs.join('')}</instance_attributes>
<operations><op id="db-monitor" name="monitor" interval="5s"/></operations>
</primitive></resources></configuration>`,
  );
  project.write('fence_canary', fenceAgent, 0o755);
  project.write('secrets.txt', `test got ${resourceSecrets.db_pass} Zebra9url Zebra9conn\n`);
  project.write('db.conf', plantAll(secretSettings, 'file'));
  project.write('db.key', 'Zebra9private\n', 0o600);
  const call = "ssh molly true mysql -pZe''bra9call";
  const test = `${leakCommands('test')}\necho "$SHOP_TOKEN"\n${call}\ncat secrets.txt`;
  project.write('fails.sh', `#!/bin/bash\n${test}\nexit 1\n`, 0o755);
  project.write('write.sh', writeClient, 0o755);
  project.write('read.sh', '#!/bin/sh\ncat numbers\n', 0o755);
  project.write('domain.cfg', 'name = "a"\n');
  project.write('log-spawns.cjs', spawnLogger);
  project.write('out/argv.log', '');
}

/** Lists a command's output modes with their flags. `--debug` only adds to the plain output, so one run covers both. */
function listModes({ options, commands }: Command): readonly (readonly [mode: string, ...flags: string[]])[] {
  const modes = [
    ['terminal', '--dry-run'],
    ['plain', '--dry-run', '--full'],
    ['json', '--dry-run', '--json'],
    ['json', '--json'],
    ['terminal'],
  ] as const;
  const supported = modes.filter(([, ...flags]) => flags.every((flag) => options.some(({ long }) => long === flag)));
  return [...supported, commands.length === 0 ? ['plain', '--debug'] : ['plain']];
}

/** Runs lab and returns its output. */
async function run(mode: string, words: readonly string[], { codes = [0], until }: CanaryCall = {}): Promise<string> {
  const isTerminal = mode === 'terminal';
  const line = `exec ${quoteArgv([resolve('lab'), ...words])}`;
  const NODE_OPTIONS = `--require ${project.path('log-spawns.cjs')}`;
  const child = execa(
    isTerminal ? 'script' : 'sh',
    isTerminal ? ['-qec', `stty cols 100 rows 40; ${line}`, '/dev/null'] : ['-c', line],
    {
      cwd: project.directory,
      env: { ...env, CI: '', TERM: 'xterm', LAB_DEBUG: project.path('out/debug.log'), NODE_OPTIONS },
      all: true,
      reject: false,
      timeout: 600_000,
    },
  );
  let output = '';
  child.all.on('data', (chunk) => {
    output += String(chunk);
    if (!until?.test(output) || child.nodeChildProcess.killed) return;
    child.kill();
  });
  const { exitCode, all, stdout } = await child;
  if (!until?.test(all)) expect.soft(codes, `${line}\n${all.slice(-1500)}`).toContain(exitCode);
  if (mode === 'json')
    for (const text of stdout.split('\n').filter(Boolean)) expect.soft(() => void JSON.parse(text), text).not.toThrow();
  return all;
}

/** The names of the files that have been searched. */
const searched = new Set<string>();

/** Runs lab, then searches its output. */
async function expectNoLeak(...call: Parameters<typeof run>): Promise<string> {
  const output = await run(...call);
  expect.soft(findLeaks(output), call[1].join(' ')).toEqual([]);
  return output;
}

function expectNoLeakInFiles(): void {
  const list = (directory: string, recursive: boolean) =>
    existsSync(directory) ? readdirSync(directory, { recursive, withFileTypes: true }) : [];
  const reports = ['out', 'lab-report'].flatMap((name) => list(project.path(name), true));
  // The rest of the state directory holds the guests, which need the secrets.
  const journals = list(project.path('state/lab/canary'), false).filter(({ name }) => name.endsWith('.jsonl'));
  for (const { parentPath, name } of [...reports, ...journals].filter((entry) => entry.isFile())) {
    searched.add(name);
    expect.soft(findLeaks(readFileSync(join(parentPath, name), 'utf8')), join(parentPath, name)).toEqual([]);
  }
}

/** Covers what the table of commands cannot: failures, the live CIB, the agent's arguments and the library. */
async function checkRunningLab(): Promise<void> {
  await project.inGuest('molly', 'crm_attribute --name manual_secret --update Zebra9live && logger Zebra9live');
  const events: unknown[] = [];
  const lab = await openLab({ file: project.path('lab.yaml'), env, onEvent: (event) => events.push(event) });
  await lab.fenceTest();
  events.push(await lab.plan(), await lab.status(), await lab.doctor());
  await project.inGuest('molly', 'echo exit 1 >> /usr/sbin/fence_canary');
  expect.soft(await expectNoLeak('plain', ['fence-test'], { codes: [1] })).toContain('agent got (secret)');
  await expect(lab.fenceTest()).rejects.toSatisfy((error) => findLeaks(inspect(error)).length === 0);
  await project.inGuest('molly', "sed -i '$d' /usr/sbin/fence_canary");
  expect.soft(JSON.stringify(events)).toContain('agent got (secret)');
  expect.soft(findLeaks(JSON.stringify(events))).toEqual([]);

  const labYaml = readFileSync(project.path('lab.yaml'), 'utf8');
  const failing = JSON.stringify(`#!/bin/bash\n${leakCommands('failed')} >&2; exit 1`);
  project.write(
    'lab.yaml',
    labYaml.replace('cluster:\n', () => `    - ${failing}\ncluster:\n`),
  );
  expect.soft(await expectNoLeak('terminal', ['up'], { codes: [1] })).toContain('failed got (secret)');
  project.write('lab.yaml', labYaml);
  await expectNoLeak('plain', ['up']);

  await expectNoLeak('plain', ['fence-test', '--real', 'frederick', '--direct', '--off', '--yes']);
  await expectNoLeak('plain', ['logs', '--output', 'out/logs']);
  expect
    .soft(await expectNoLeak('plain', ['logs', '--follow'], { until: /agent got .*\n/ }))
    .toContain('agent got (secret)');
  expect.soft(findLeaks(await project.inGuest('molly', 'cat /root/arguments'))).toEqual([]);
  // The control: lab ssh passes data through, so here the search must find the canaries.
  for (const mode of ['plain', 'terminal'])
    expect.soft(findLeaks(await run(mode, ['ssh', 'molly', '--', 'journalctl | grep "agent got"']))).not.toEqual([]);
}

test('no secret appears in any output, report, journal, library event or argv', async () => {
  writeProject();
  const commands = await listCliCommands();

  for (const [name, call] of Object.entries(canaryCalls)) {
    if (name === 'logs') await checkRunningLab();
    for (const [mode, ...flags] of listModes(assertDefined(commands.get(name), name))) {
      project.write('numbers', '');
      const args = call.args?.replace('MODE', mode).match(/(?<=')\w[^']*|[^\s']+/g) ?? [];
      await expectNoLeak(mode, [...name.split(' '), ...flags, ...args], call);
    }
    // Most later commands would wait for a cluster that does not exist.
    if (name === 'up') await project.lab('status');
    // Later commands replace the journal and some reports.
    expectNoLeakInFiles();
  }

  const expected = [
    'report.html',
    'recording.json',
    'history.jsonl',
    'failure.txt',
    'check-json.xml',
    'molly-cib.xml',
    'lab-yaml.txt',
    'sandbox.jsonl',
  ];
  expect([...searched]).toEqual(expect.arrayContaining(expected));
  const read = (name: string) => readFileSync(project.path(`out/${name}`), 'utf8');
  expect(read('test-plain.xml')).toContain('test got (secret) (secret) (secret)');
  expect(read('check-json.xml')).toContain('\\ufffe password=(secret)');
  for (const place of ['setup', 'guest', 'bootstrap'])
    expect(read('logs/journal.log')).toContain(`${place} got (secret)`);
  expect(read('argv.log')).toContain('nsenter');
  // Commands reach their host through a shell's stdin. None of them had an argument that needed masking.
  expect(read('debug.log')).toContain('fence_canary');
  expect(read('debug.log').match(/^\S.*\(secret\).*/gm)).toBeNull();
});
