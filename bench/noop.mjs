// Compares a no-op `lab up` over real SSH with plain ssh commands that perform the same reads.
// The lab is provisioned on a simulated host. record.ts records what lab reads there, and ssh-world.mjs replays
// the responses through one sshd per host.
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, URL } from 'node:url';
import process from 'node:process';
import { runInterleaved, lab, row, run, sh } from './measure.mjs';
import { serve } from './ssh-world.mjs';

const self = fileURLToPath(import.meta.url);
const project = fileURLToPath(new URL('..', import.meta.url));

export async function noop({ directory, runs, guests }) {
  if (process.getuid() !== 0 || !existsSync('/usr/sbin/sshd')) {
    console.error('noop: skipped because it needs root and openssh-server');
    return [];
  }
  const tsdown = join(project, 'node_modules/.bin/tsdown');
  const built = join(directory, 'record');
  const config = join(project, 'bench/tsdown.config.ts');
  sh(tsdown, '--config', config, '--out-dir', built, join(project, 'bench/record.ts'));
  return guests.flatMap((count) => {
    const scratch = join(directory, `noop-${count}`);
    const [file, world] = [join(scratch, 'lab.yaml'), join(scratch, 'world')];
    mkdirSync(scratch);
    const each = Array.from({ length: count }, (_, n) => `  g${n + 1}: { memory: 128M }\n`).join('');
    writeFileSync(file, `name: many\nguests:\n${each}`);
    sh('node', lab, 'up', '--yes', '--file', file, '--host', `simulated:${world}`);
    writeFileSync(join(scratch, 'recorded.json'), sh('node', join(built, 'record.mjs'), file, world));
    const spaces = ['--mount', '--net', '--pid', '--fork', '--kill-child', '--mount-proc'];
    const rows = execFileSync('unshare', [...spaces, process.execPath, self, scratch, String(runs)], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    return JSON.parse(rows);
  });
}

/** Runs inside the namespaces. */
async function measure(scratch, runs) {
  const recorded = JSON.parse(readFileSync(join(scratch, 'recorded.json'), 'utf8'));
  const mounted = join(scratch, 'hosts');
  mkdirSync(mounted);
  const addresses = await serve(mounted, join(scratch, 'world'), recorded);
  const where = `ssh://root@${recorded.dom0}`;
  process.env.XDG_STATE_HOME = join(scratch, 'state');
  const journal = join(process.env.XDG_STATE_HOME, 'lab', recorded.lab);
  mkdirSync(journal, { recursive: true });
  copyFileSync(join(scratch, 'world/journal.jsonl'), join(journal, `${encodeURIComponent(where)}.jsonl`));

  const labFlags = ['--file', join(scratch, 'lab.yaml'), '--host', where];
  const lines = sh('node', lab, 'up', '--json', ...labFlags).trim();
  const summary = JSON.parse(lines.split('\n').at(-1));
  if (summary.event !== 'summary' || summary.changed + summary.later + summary.failed > 0)
    throw new Error(`lab up found something to change:\n${lines}`);

  const scripts = Object.entries(addresses).map(([name, address]) => {
    const script = join(scratch, `${name}.sh`);
    writeFileSync(script, `${recorded.hosts[name].reads.map((read) => `( ${read} )`).join('\n')}\ntrue\n`);
    return `ssh -o BatchMode=yes root@${address} sh -s < ${script} > /dev/null 2>&1 &`;
  });
  const up = () => run(['node', lab, 'up', ...labFlags]);
  const tasks = {
    'lab up'() {
      sh('node', lab, 'disconnect', ...labFlags);
      return up();
    },
    'lab up again': up,
    ssh: () => run(['sh', '-c', `${scripts.join(' ')} wait`]),
  };
  const results = await runInterleaved(tasks, runs);
  const bench = `noop, ${Object.keys(recorded.addresses).length} guests`;
  return [
    row(bench, 'ssh', results),
    ...['lab up', 'lab up again'].map((what) => row(bench, what, results, { against: 'ssh' })),
  ];
}

if (process.argv[1] === self) {
  const [scratch, runs] = process.argv.slice(2);
  process.stdout.write(JSON.stringify(await measure(scratch, Number(runs))));
}
