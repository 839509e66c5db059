import { existsSync, readdirSync, rmSync } from 'node:fs';
import type { Lab } from '../../src/config/lab.ts';
import { getHostPaths } from '../../src/config/paths.ts';
import type { Argv, HostPool } from '../../src/model/host.ts';
import type { Task } from '../../src/model/step.ts';
import { singleStepChapter } from '../../src/steps/chapter.ts';
import { createFakeHostRoot } from '../drivers/hypervisors/fake-host.ts';
import { runTestChapters } from '../simulator/run-chapters.ts';

/* The simulator does not run shell scripts, so the snapshot scripts run against stubs in a temporary directory. */

/**
 * Keeps each domain's state in /domains/NAME and, like libvirt, rejects invalid transitions. A state is overwritten in
 * place, because a concurrent call may kill this one between truncating a file and writing it.
 */
const virsh = `shift 4; [ "$1" != -q ] || shift
cd "$ROOT/domains"
move() {
  read -r state < "$1"
  case $2 in *$state*) printf '%-7s\\n' "$3" 1<> "$1" ;; *) echo "$1 is $state" >&2; exit 1 ;; esac
}
case "$*" in
  'list --name') grep -lE 'running|paused' *; true ;;
  'list --name --state-paused') grep -l paused *; true ;;
  'list --name --inactive') grep -lE 'off|saved' *; true ;;
  suspend*) move "$2" 'running paused' paused ;;
  resume*) move "$2" paused running ;;
  start*) move "$2" off running ;;
  destroy*) move "$2" 'running paused' off ;;
  'save '*) echo "$2" > "$3"; move "$2" paused saved ;;
  restore*) [ ! -e ../no-kvm ] && read -r name < "$2" && move "$name" 'saved off' paused ;;
  create*) cat > /dev/null; move "\${1##* }" 'saved off' off ;;
  domuuid* | save-image-dumpxml*) ;;
  *) exit 1 ;;
esac`;

const cgroups = '/sys/fs/cgroup/system.slice/system-container.slice';
export const getFreezerPath = (name: string) => `${cgroups}/container@${name}.service/cgroup.freeze`;
const systemctl = `[ "$1" = freeze ] && value=1 || value=0; shift; cd "$ROOT${cgroups}"
for unit in $*; do echo $value 1<> "$unit/cgroup.freeze"; done`;

/** Numbers the calls, which may be concurrent, and runs /calls/at-N before the Nth. */
const countCall = `n=1; until (set -C; : > "$ROOT/calls/$n") 2> /dev/null; do n=$((n + 1)); done
[ ! -e "$ROOT/calls/at-$n" ] || . "$ROOT/calls/at-$n"`;

const realPrograms = ['cp', 'find', 'mkdir', 'mv', 'perl', 'rm', 'tar'];
const programs = {
  ...Object.fromEntries(realPrograms.map((name) => [name, `PATH=\${PATH#*:}; exec ${name} "$@"`])),
  virsh,
  systemctl,
  sync: 'true',
};

/** How to interrupt a script: one of its commands fails, or the whole script is killed. */
export const scriptInterruptions = { fails: 'exit 1', 'is killed': 'kill -9 0' };

/** Fakes a host that runs the lab's guests, plus a paused domain that belongs to someone else. */
export function createSnapshotHost(lab: Lab) {
  const stubs = Object.entries(programs).map(
    ([name, script]) => [name, `if [ -d "$ROOT/calls" ]; then ${countCall}; fi\n${script}`] as const,
  );
  const { root, read, write, run } = createFakeHostRoot(Object.fromEntries(stubs));
  write('/domains/other', 'paused\n');
  for (const { name, disk } of lab.guests) {
    write(`/domains/${name}`, 'running\n');
    write(getFreezerPath(name), '0\n');
    write(disk, 'data');
  }
  const list = (path: string) => (existsSync(root + path) ? readdirSync(root + path) : []);
  const host = {
    name: 'host',
    stat: async (path: string) => existsSync(root + path) || undefined,
    readFile: async (path: string) => (existsSync(root + path) ? Buffer.from(read(path) ?? '') : undefined),
    list: async (path: string) => list(path),
    async run(argv: Argv) {
      // Use a separate process group, so that an interruption can kill all of it.
      const { status, stderr } = run(['setsid', ...argv]);
      return { argv, ending: 'exited', code: status ?? 137, stdout: '', stderr };
    },
  };
  const hosts = { host: () => host, forget: async () => {} } as unknown as HostPool;
  const apply = (work: Task) => runTestChapters(hosts, [singleStepChapter('snapshot', '', 'host', 'step', work)]);
  return {
    root,
    read,
    write,
    apply,
    listSnapshotFiles: (name = '') => list(`${getHostPaths(lab).snapshots}/${name}`),
    readStates: () =>
      list('/domains').map((name) =>
        read(getFreezerPath(name)) === '1\n' ? 'frozen' : read(`/domains/${name}`)?.trim(),
      ),
    /** Applies a task and interrupts the Nth program that it calls. Returns false if it calls fewer. */
    async interrupt(work: Task, interruption: string, n: number) {
      write(`/calls/at-${n}`, interruption);
      await apply(work);
      const wasReached = existsSync(`${root}/calls/${n}`);
      rmSync(`${root}/calls`, { recursive: true });
      return wasReached;
    },
  };
}
