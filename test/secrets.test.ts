import * as fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { buildRecipeChapters } from '../recipes/index.ts';
import { createCommandObserver } from '../src/cli/observer.ts';
import { formatFileDiff } from '../src/formats/change-output.ts';
import { runDoctorChecks } from '../src/api/diagnosis/run-checks.ts';
import { createStepReaders } from '../src/engine/readers.ts';
import { Journal } from '../src/engine/journal.ts';
import { executeRun } from '../src/engine/scheduler.ts';
import { observeHosts } from '../src/places/simulator/observe-hosts.ts';
import type { EngineEvent } from '../src/model/event.ts';
import type { Argv, Host, HostPool } from '../src/model/host.ts';
import type { Step, Task } from '../src/model/step.ts';
import { createDom0ImageSpec } from '../src/places/sandbox/dom0/image.ts';
import { type Lab, scopeLabToHost } from '../src/config/lab.ts';
import { getCookbookLab, createRedHatWorld } from './simulator/red-hat/world.ts';
import { createTestWorld, lab as defaultLab } from './simulator/world.ts';
import { ensureLabYamlCopied } from '../src/steps/lab-directory.ts';

/** Lists a world's key files: the fencing key, authkey and private SSH keys. */
function listKeyFiles(directory: string): readonly string[] {
  const names = fs.readdirSync(directory, { recursive: true, withFileTypes: true });
  const files = names.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  return files.filter((path) => /(fence_xvm\.key|authkey|_(ed25519|rsa)|_key)$/.test(path));
}

/** Returns fragments of a key, raw and in likely encodings. */
function readKeyFragments(path: string): readonly string[] {
  const bytes = fs.readFileSync(path);
  const text = bytes.toString('latin1');
  // All private SSH keys start with the same lines.
  const parts = text.startsWith('-----BEGIN') ? text.split('\n').slice(3, -2) : [];
  const raw = [0, 64, 128].map((offset) => bytes.subarray(offset, offset + 12));
  return parts.length > 0
    ? parts.map((line) => line.slice(0, 24)).filter((line) => line.length === 24)
    : raw.flatMap((fragment) => [
        fragment.toString('latin1'),
        fragment.toString('hex'),
        fragment.toString('base64').slice(0, 15),
      ]);
}

interface Run {
  readonly directory: string;
  /**
   * Everything visible to a user, a log or `ps`: argv, displayed stdin, events, diffs, the journal, the debug log
   * and doctor findings.
   */
  readonly captured: string;
}

/** Wraps hosts to record every command and read. */
function spyOnHosts(hosts: HostPool, captured: string[]): HostPool {
  const spies = new Map<string, Host>();
  const createSpy = (host: Host): Host => ({
    name: host.name,
    readFile: (path) => host.readFile(path),
    stat: (path) => host.stat(path),
    digest: (path) => host.digest(path),
    list: (path) => host.list(path),
    disk: (image) => host.disk(image),
    writeFile: (path, bytes: Uint8Array, ...rest) => {
      captured.push(path, Buffer.from(bytes).toString('latin1'));
      return host.writeFile(path, bytes, ...rest);
    },
    read: (argv) => {
      captured.push(argv.join('\0'));
      return host.read(argv);
    },
    run: (argv, options) => {
      captured.push(argv.join('\0'), Buffer.from(options?.input ?? '').toString('latin1'));
      return host.run(argv, options);
    },
  });
  return {
    host(name) {
      const spy = spies.get(name) ?? createSpy(hosts.host(name));
      spies.set(name, spy);
      return spy;
    },
    forget: (name) => hosts.forget(name),
    lock: (...args) => hosts.lock(...args),
    lockHolder: (name, path) => hosts.lockHolder(name, path),
    kill: () => hosts.kill(),
    argv: (...args: [string, Argv, boolean]) => hosts.argv(...args),
    close: () => hosts.close(),
  };
}

const placeholderStep: Step<Task> = {
  id: 'doctor',
  title: '',
  on: 'dom0',
  after: [],
  plan: async () => [],
};

async function recordRun(lab: Lab, { directory, hosts: real }: { directory: string; hosts: HostPool }): Promise<Run> {
  const captured: string[] = [];
  const failed: EngineEvent[] = [];
  const log = join(directory, 'debug.log');
  vi.stubEnv('LAB_DEBUG', log);
  const hosts = observeHosts(spyOnHosts(real, captured), createCommandObserver(false));
  vi.unstubAllEnvs();
  const emit = (event: EngineEvent) => {
    captured.push(JSON.stringify(event));
    if (event.event !== 'step') return;
    if (event.verdict === 'failed') failed.push(event);
    for (const change of event.changes) if (change.is === 'file') captured.push(formatFileDiff(change) ?? '');
  };
  const journal = new Journal(join(directory, 'journal.jsonl'));
  const chapters = buildRecipeChapters(lab);
  const timeoutScale = async () => 1;
  await executeRun({
    lab: lab.name,
    where: '',
    chapters,
    hosts,
    journal,
    evidenceStore: journal,
    emit,
    timeoutScale,
    pause: 5,
  });
  expect(failed).toEqual([]);
  const findings = await runDoctorChecks(
    scopeLabToHost(lab),
    createStepReaders(placeholderStep, { hosts, gate: async () => {} }),
    (name) => hosts.host(name),
  );
  const logged = fs.readFileSync(log, 'latin1');
  expect(logged).toContain(`write ${lab.guests[0]?.domainFile}`);
  expect(fs.statSync(log).mode & 0o077).toBe(0);
  captured.push(JSON.stringify(findings), fs.readFileSync(journal.path, 'latin1'), logged);
  return { directory, captured: captured.join('\n') };
}

const worlds = [
  ['the default lab', defaultLab, createTestWorld, 4],
  ['the cookbook lab', getCookbookLab(), createRedHatWorld, 4],
] as const;

describe.each(worlds)('%s', (_, lab, createWorld, minKeyCount) => {
  test('keys are root-only and never appear in argv, input, events, diffs, journal, debug log or doctor', async () => {
    const { directory, captured } = await recordRun(lab, await createWorld());
    expect(captured.length).toBeGreaterThan(50_000);
    const keys = listKeyFiles(directory);
    expect(keys.length).toBeGreaterThanOrEqual(minKeyCount);
    for (const path of keys) {
      expect(fs.statSync(path).mode & 0o077, path).toBe(0);
      const fragments = readKeyFragments(path);
      expect(fragments.length, path).toBeGreaterThan(2);
      for (const fragment of fragments) expect(captured.includes(fragment), path).toBe(false);
    }
    for (const { name } of lab.guests) {
      expect(fs.statSync(join(directory, `dom0/guests/${name}.img`)).mode & 0o077, `${name}'s disk`).toBe(0);
    }
  });
});

test('the plan does not show its copy of lab.yaml, whose comments may hold a password', async () => {
  const { hosts } = await createTestWorld();
  const copy = ensureLabYamlCopied(scopeLabToHost({ ...defaultLab, source: '# log in with hunter2' }));

  const changes = await copy.plan(createStepReaders(placeholderStep, { hosts, gate: async () => {} }));

  expect(changes.map((change) => change.is === 'file' && formatFileDiff(change))).toEqual([undefined]);
});

test('root can log in to a sandboxed dom0 only with the sandbox key', () => {
  const { files, hooks } = createDom0ImageSpec([], {});
  const sshd = files.find(({ path }) => path.startsWith('/etc/ssh/sshd_config.d/'))?.text;
  expect(sshd).toContain('PasswordAuthentication no\nUsePAM no\n');
  expect(JSON.stringify([files, hooks])).not.toMatch(/passwd|chpasswd|shadow|PermitEmptyPasswords/);
});
