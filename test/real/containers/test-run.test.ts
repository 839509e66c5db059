import { appendFileSync, cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { readCodeBlocks } from '../../journeys/doc-blocks.ts';
import { directory as parent, environment } from '../lab.ts';
import { RealLab } from '../real-lab.ts';
import { startLocalRegistry } from '../../npm-registry.ts';

const directory = join(parent, 'test-run');

const tests = {
  'fresh.sh': `test "$LAB_GUESTS" = 'molly frederick'
    test "$LAB_NO_PROGRESS" = 1
    getent hosts frederick
    ssh molly 'findmnt /shared && ! ls /shared/used && touch /shared/used'
    lab ssh frederick -- ls /shared/used`,
  'changes.sh': `ssh molly '! ls /root/notes'
    lab snapshot save mine
    lab fault power frederick
    lab up
    lab snapshot delete mine
    ssh molly 'echo from the test > /root/notes'
    echo "token $LAB_LOCK_TOKEN"
    exit 1`,
  'endless.sh': 'touch begun; sleep 600',
  'loss.sh': 'ssh frederick logger hello from frederick; echo lost; exit 1',
};

const run = (program: string, ...args: readonly string[]) =>
  execa(program, args, { cwd: directory, env: environment, reject: false, stdin: 'ignore' });
const lab = (...args: readonly string[]) => run(resolve('lab'), ...args);

describe('lab test', () => {
  beforeAll(() => {
    mkdirSync(join(directory, 'test'), { recursive: true });
    writeFileSync(
      join(directory, 'lab.yaml'),
      'name: testrun\nhypervisor: container\nguests: {molly: {}, frederick: {}}\n',
    );
    for (const [name, script] of Object.entries(tests))
      writeFileSync(join(directory, 'test', name), `#!/bin/sh -e\n${script}\n`, { mode: 0o755 });
  });
  afterAll(async () => {
    await lab('sandbox', 'destroy', '--yes');
  });

  it('gives each test a fresh cluster, and reports why one failed', async () => {
    const { exitCode, stdout, stderr } = await lab('test', 'test/fresh.sh', 'test/fresh.sh', 'test/loss.sh');
    expect(stdout, stderr.slice(-4000)).toMatch(
      new RegExp(
        /^(passed {2}test\/fresh\.sh {4}\d.* s\n){2}/.source +
          /FAILED {2}test\/loss\.sh {5}\d.* s: exit code 1\n {8}last output:\n {10}lost\n/.source +
          / {8}the cluster was kept for debugging \(lab status\); /.source +
          /see lab-report\/loss\/report.html$/.source,
      ),
    );
    expect(exitCode).toBe(1);
    const timeline = readFileSync(join(directory, 'lab-report/loss/timeline.log'), 'utf8');
    // Both happen within a second, and the guest clocks are not accurate enough to order them.
    expect(timeline).toMatch(/ frederick {2}root(\[\d+\])?: hello from frederick\n/);
    expect(timeline).toMatch(/ test {7}lost\n/);
  });

  const readNotes = async () => (await lab('ssh', 'molly', '--', 'cat', '/root/notes')).stdout;

  it("keeps the user's changes in the guests, while a failing test changes the lab", async () => {
    await lab('ssh', 'molly', '--', 'echo a day of work > /root/notes');

    const { exitCode, stdout } = await lab('test', 'test/changes.sh');

    expect({ exitCode, stdout }).toEqual({ exitCode: 1, stdout: expect.stringContaining('token (secret)') });
    expect(await readNotes()).toBe('a day of work');
    expect((await lab('snapshot', 'list')).stdout).toMatch(/^test-[\da-f]{12} .*$/);
  });

  it("keeps the user's changes after Ctrl-C, and keeps out other commands until then", async () => {
    const running = lab('test', 'test/endless.sh');
    await expect.poll(() => existsSync(join(directory, 'begun')), { timeout: 300_000 }).toBe(true);
    expect(await lab('down')).toMatchObject({ exitCode: 4, stderr: expect.stringContaining('lab test by') });

    running.kill('SIGINT');

    expect((await running).exitCode).toBe(130);
    expect(await readNotes()).toBe('a day of work');
  });

  it("with --keep, leaves a failed test's cluster, and says how to get the user's changes back", async () => {
    const { stderr } = await lab('test', '--keep', 'test/changes.sh');

    expect(await readNotes()).toBe('from the test');
    expect((await lab('status')).exitCode).toBe(0);
    const [, hint = ''] = /before the tests, run: \S*lab (.*)/.exec(stderr) ?? [];
    expect(await lab(...hint.split(' '), '--yes')).toMatchObject({ exitCode: 0 });
    expect(await readNotes()).toBe('a day of work');
  });

  /** Runs a program that imports the library, and parses its output as JSON. */
  async function runLibraryScript(script: string): Promise<unknown> {
    const imports = `import { openLab, useLab } from '${pathToFileURL(resolve('dist/index.js')).href}';`;
    const { stdout, stderr, exitCode } = await run(process.execPath, '--input-type=module', '--eval', imports + script);
    expect({ stderr, exitCode }).toEqual({ stderr: '', exitCode: 0 });
    return JSON.parse(stdout);
  }

  it('useLab returns a fresh cluster each time, and reports are complete on exit', async () => {
    const files = await runLibraryScript(`
      await (await useLab({ name: 'first' })).guest('molly').$\`touch /shared/used\`;
      const lab = await useLab();
      console.log(JSON.stringify(await lab.guest('molly').$\`ls /shared; hostname\`.lines()));`);
    expect(files).toEqual(['molly']);
    const report = readFileSync(join(directory, 'lab-report/useLab/report.html'), 'utf8');
    expect(report).toMatch(/<title>useLab ended after .*ssh molly ls \/shared; hostname/s);
    for (const name of ['first', 'useLab'])
      expect(existsSync(join(directory, 'lab-report', name, 'molly-cib.xml'))).toBe(true);
  });

  it("useLab has saved the user's changes, once for the whole program", async () => {
    const snapshots = (await lab('snapshot', 'list')).stdout.match(/^before-tests-\S+/gm) ?? [];
    expect(snapshots).toHaveLength(1);

    await lab('snapshot', 'restore', ...snapshots, '--yes');

    expect(await readNotes()).toBe('a day of work');
  });

  it('useLab tells restored guests from those that a test left behind', async () => {
    for (let run = 0; run < 2; run++) await runLibraryScript('await useLab(); console.log(0)');

    const snapshots = (await lab('snapshot', 'list')).stdout.match(/^\w+(?=-tests-)/gm);
    expect(snapshots).toEqual(['before', 'before', 'between']);
  });

  it('the first test after an edit sees the new program, even if no command restarts it', async () => {
    const files = '[{ from: version, to: /etc/version }, { from: unit, to: /etc/systemd/system/reads.service }]';
    const setup = `setup: { files: ${files}, run: [systemctl enable --now reads] }`;
    const edited = new RealLab(
      'edited',
      `hypervisor: container\nguests: [molly]\ncluster: { stack: none }\n${setup}\n`,
    );
    const write = (name: string, text: string) => writeFileSync(join(edited.directory, name), text, { mode: 0o755 });
    write('unit', '[Service]\nExecStart=cp /etc/version /run/version\n[Install]\nWantedBy=multi-user.target\n');
    write('new.sh', '#!/bin/sh\nssh molly grep new /run/version\n');
    write('version', 'old');
    onTestFinished(async () => {
      await edited.mustRun('destroy', '--yes');
    });
    await edited.mustRun('up');

    write('version', 'new');

    expect(await edited.mustRun('test', 'new.sh')).toMatch(/^passed /);
  });

  it("a guest's $ quotes, pipes and fails like zx's", async () => {
    const results = await runLibraryScript(`
      const lab = await openLab();
      const [molly, frederick] = [lab.guest('molly').$, lab.guest('frederick').$];
      const failed = await molly\`echo why >&2; false | cat\`.catch((output) => output);
      console.log(JSON.stringify({
        quoted: await molly\`printf '[%s]' \${["it's $HOME; *", 'a\\nb']}\`.text(),
        piped: await molly\`hostname\`.pipe(frederick\`cat; hostname\`).lines(),
        input: await molly({ input: 'hello', cwd: '/etc' })\`cat; pwd\`.text(),
        failed: [failed.exitCode, failed.stderr],
        many: await Promise.all(Array.from({ length: 30 }, (_, n) => molly\`echo \${n}\`.json())),
        nothrow: (await molly\`exit 7\`.nothrow()).exitCode,
      }));`);
    expect(results).toEqual({
      quoted: "[it's $HOME; *][a\nb]",
      piped: ['molly', 'frederick'],
      input: 'hello/etc\n',
      failed: [1, 'why\n'],
      many: [...Array(30).keys()],
      nothrow: 7,
    });
  });

  it("a guest's $ reports that the guest is powered off", async () => {
    const result = await runLibraryScript(`
      const lab = await openLab();
      await lab.down();
      const { exitCode, stderr } = await lab.guest('molly').$\`true\`.nothrow();
      console.log(JSON.stringify({ exitCode, stderr }));`);
    expect(result).toEqual({ exitCode: 255, stderr: 'lab: molly is powered off\n' });
  });

  it('the examples in docs/reference/library.md work with the packed package', async () => {
    const project = join(parent, 'project');
    mkdirSync(project);
    const npm = execa({ cwd: project, env: await startLocalRegistry() });
    const { stdout: packed } = await npm`npm pack --silent ${resolve('.')}`;
    writeFileSync(join(project, 'package.json'), '{}');
    await npm`npm install ./${packed.split('\n').at(-1) ?? ''} zx`;
    const [example = '', yaml = '', xml = '', inGuests = ''] = readCodeBlocks('docs/reference/library.md').map(
      ({ text }) => text,
    );
    const program = example.replace('await lab.destroy', (end) => `await lab.up();\n${inGuests}${end}`);
    const files = { 'example.mjs': program, 'lab.yaml': yaml, 'resources.xml': xml };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(project, name), text);

    const { stdout, stderr } = await execa(process.execPath, ['example.mjs'], { cwd: project, env: environment });

    expect(stdout).toMatch(/web\b.*Started frederick/);
    expect(stderr).toBe('');
    expect(existsSync(join(environment.XDG_STATE_HOME ?? '', 'lab/demo'))).toBe(false);
  });
});

it('examples/resource-agent passes a shard of its tests, and writes JUnit', async () => {
  const example = new RealLab('agent', '');
  cpSync('examples/resource-agent', example.directory, { recursive: true });
  appendFileSync(join(example.directory, 'lab.yaml'), 'hypervisor: container\n');
  onTestFinished(async () => {
    await example.mustRun('destroy', '--yes');
  });

  expect(await example.mustRun('test', '--shard', '1/2', '--junit', 'results.xml')).toMatch(
    /^passed +test\/actions.sh .*$/,
  );
  expect(readFileSync(join(example.directory, 'results.xml'), 'utf8')).toContain('tests="1" failures="0"');
});
