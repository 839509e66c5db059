import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect } from 'vitest';
import { libvirtUri } from '../../src/config/lab.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { runScript } from './shell.ts';

/*
 * Runs the built CLI against real guests in a new sandbox, with a private state directory and the user's image
 * cache. LAB_REAL_HYPERVISOR selects the hypervisor (default: KVM).
 */

export interface CliResult {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
  readonly seconds: number;
}

export interface StepLine {
  readonly event: 'step';
  readonly id: string;
  readonly chapter: string;
  readonly verdict: string;
  readonly changes: readonly {
    is: string;
    argv?: string[];
    path?: string;
    sha256?: string;
    message?: string;
    input?: string;
  }[];
  readonly ms: number;
  readonly error?: { message: string };
}

export const directory = mkdtempSync(join(tmpdir(), 'labtest-'));
export const file = join(directory, 'lab.yaml');
const hypervisor = process.env.LAB_REAL_HYPERVISOR ?? 'kvm';
/** A lab.yaml line. A cluster of emulated VMs takes minutes to start, so most VM tests omit it. */
export const noCluster = 'cluster: { stack: none }\n';
const cluster = hypervisor === 'container' ? '' : noCluster;
// Each Xen guest takes minutes to boot.
const guests = hypervisor === 'xen' ? '  molly: {}\n' : '  molly: {}\n  frederick: {}\n';
writeFileSync(file, `name: labtest\nhypervisor: ${hypervisor}\nhost: sandbox\nguests:\n${guests}${cluster}`);
export const spec = parseLab(readFileSync(file, 'utf8'), file);
export const { name } = spec;

const program = resolve('lab');
export const environment: NodeJS.ProcessEnv = {
  ...process.env,
  CI: 'true',
  // Node would load these certificates at every start, and lab does not need them.
  NODE_EXTRA_CA_CERTS: '',
  XDG_STATE_HOME: join(directory, 'state'),
};

/** Starts `lab`. `ended` resolves when it exits. */
export function spawnLab(
  args: readonly string[],
  extraEnv: NodeJS.ProcessEnv = {},
): { child: ChildProcess; ended: Promise<CliResult> } {
  const startedAt = performance.now();
  const child = spawn(program, args, {
    // Fence test reports are written here.
    cwd: directory,
    env: { ...environment, ...extraEnv },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let stdout = '';
  let stderr = '';
  child.stdout.on('data', (chunk) => {
    stdout += String(chunk);
  });
  child.stderr.on('data', (chunk) => {
    stderr += String(chunk);
  });
  const ended = new Promise<CliResult>((done) => {
    child.on('close', (code, signal) =>
      done({ code, signal, stdout, stderr, seconds: (performance.now() - startedAt) / 1000 }),
    );
  });
  return { child, ended };
}

export function lab(args: readonly string[], extraEnv?: NodeJS.ProcessEnv): Promise<CliResult> {
  return spawnLab(args, extraEnv).ended;
}

/** Kills the run with SIGKILL as soon as its stdout or stderr matches the pattern. */
export async function killOnOutput(args: readonly string[], pattern: RegExp): Promise<CliResult> {
  const { child, ended } = spawnLab(args);
  for (const stream of [child.stdout, child.stderr]) {
    let text = '';
    stream?.on('data', (chunk) => {
      text += String(chunk);
      if (pattern.test(text)) child.kill('SIGKILL');
    });
  }
  return ended;
}

/**
 * Kills the run as soon as the debug log shows that a guest's domain has started, under libvirt or xl.
 * The heartbeat is no use here: with hardware KVM, the boot can finish before the first one.
 */
export const killDuringBoot = (args: readonly string[], guest: string): Promise<CliResult> =>
  killOnOutput(
    [...args, '--debug'],
    new RegExp(`exit code 0: (virsh .* start |systemctl start lab-guest-)${guest}\\n`),
  );

/** Returns the step events of a `--json` run. */
export function parseSteps({ stdout }: CliResult): readonly StepLine[] {
  return parseEvents(stdout).filter((line): line is StepLine => line.event === 'step');
}

export function parseSummary({ stdout }: CliResult): Record<string, number> {
  return parseEvents(stdout).at(-1) as unknown as Record<string, number>;
}

/** Parses `--json` output, one event per line. */
export function parseEvents(text: string): { event: string }[] {
  return text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { event: string });
}

/** Reduces a change to a string for comparison. */
export function serializeChange(change: StepLine['changes'][number]): string {
  return change.is === 'command'
    ? [...(change.argv ?? []), change.input ?? ''].join(' ')
    : [change.is, change.path, change.sha256, change.message].join(' ');
}

/** Runs a shell script in a guest. */
export const inGuest = (guest: string, script: string): Promise<string> =>
  runScript({ file, env: environment }, guest, script);

/** Runs a shell script on the host. */
export const onHost = (script: string): Promise<string> => inGuest('host', script);

export const virsh = `virsh -c ${libvirtUri}`;

/** Paths that change on their own or do not survive a reboot. */
const volatilePaths = [
  'proc',
  'sys',
  'run',
  'dev',
  'tmp',
  'var/log',
  'var/cache',
  'var/tmp',
  'root/.bash_history',
  // libvirt and libxl keep directories for domains that are gone.
  'var/lib/libvirt/qemu',
  'var/lib/xen/userdata-d.*',
];

/** Directories that only packages write to. Listing them takes a minute on an emulated dom0. */
const packagePaths = [
  'usr/share',
  'usr/local/lib',
  'usr/lib/modules',
  'usr/lib/*-linux-gnu',
  'usr/lib/python3*',
  'var/lib/dpkg/info',
];

/**
 * Lists all host state in which a lab could leave traces, one item per line: files (mode, owner, link target and
 * checksum), attributes, active units, domains, networks, addresses, firewall rules, mounts and loop devices.
 */
export async function snapshotHost(): Promise<readonly string[]> {
  const prune = [...volatilePaths, ...packagePaths].map((path) => `-path './${path}'`).join(' -o ');
  const text = await onHost(
    [
      `cd / && find . -xdev \\( ${prune} \\) -prune -o -printf "%M %u %g %p %l\\n" | sort -u`,
      'find /etc /root /guests -xdev -type f -size -1M -exec sha256sum {} + | sort -k2',
      'find /etc /guests /var/lib -path /var/lib/dpkg -prune -o -print0 | sort -z | ' +
        'xargs -0 getfattr -h -d -m "^user" --absolute-names 2>/dev/null | grep -v "^$"',
      'systemctl list-units --type=service,socket --state=active,failed --no-legend --plain --no-pager | cut -d" " -f1',
      hypervisor === 'xen'
        ? 'xl list | cut -d" " -f1 | sort'
        : `${virsh} list --all --name | sort; ${virsh} net-list --all --name`,
      'ip -o link | cut -d: -f2 | sed "s/\\(vif\\|vnet\\)[0-9]*/\\1/" | sort; ip -o address | ' +
        'grep -v " fe80:" | tr -s " " | cut -d" " -f2-4 | sort; grep -s . /sys/class/net/*/bridge/multicast_*',
      // libvirt adds firewall rules as each network starts. The order varies between boots, so sort them.
      '! command -v nft > /dev/null || nft -s list ruleset | sort',
      'cut -d" " -f1-3 /proc/mounts | sort; losetup -a | grep /guests || true',
    ].join('; '),
  );
  return text.split('\n');
}

/** Hashes everything that lab could change on the host. Use `withDisks` only while the guests are off. */
export async function readHostChecksum(withDisks: boolean): Promise<string> {
  const disks = withDisks ? 'for f in /guests/*; do stat -c "%n %s %y" "$f"; done;' : 'ls /guests;';
  const texts = 'find /etc /var/lib/cluster-lab -xdev -type f -exec sha256sum {} + 2>/dev/null | sort -k2;';
  const dump = `[ $d = Domain-0 ] || ${virsh} dumpxml --inactive $d`;
  const domains = `for d in $(${virsh} list --all --name); do ${dump}; done;`;
  return onHost(
    `{ ${disks} ${texts} ${domains} cat /proc/mounts; losetup -a; systemctl is-active fence_virtd; } | sha256sum`,
  );
}

/** Expects exit code 0. Prints a failed run's output immediately, because the remaining tests may be slow. */
export function expectSuccess(run: CliResult): void {
  if (run.code !== 0) process.stdout.write(`${run.stdout.slice(-4000)}\n${run.stderr.slice(-4000)}`);
  expect(run.code).toBe(0);
}

/** Expects that `lab up` finds nothing to change. */
export async function expectNothingToDo(): Promise<CliResult> {
  const run = await lab(['up', '--file', file, '--json']);
  expectSuccess(run);
  const changed = parseSteps(run).filter(({ verdict }) => verdict !== 'met');
  expect(changed.map(({ id, verdict }) => `${verdict} ${id}`)).toEqual([]);
  return run;
}

export const logDuration = (label: string, { seconds }: Pick<CliResult, 'seconds'>) =>
  process.stdout.write(`  ${label}: ${seconds.toFixed(1)} s\n`);
