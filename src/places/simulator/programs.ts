import { copyPrograms } from './copy-programs.ts';
import { UsageError, type ProgramCall, fail, type ProgramHandler, succeed, type ProgramResult } from './call.ts';
import { cibPath } from './cib.ts';
import { corosyncQuorumtool } from './corosync.ts';
import { corosyncCfgtool, corosyncCmapctl } from './corosync-reload.ts';
import { copyIntoImage, diskPrograms } from './disks.ts';
import { fenceXvm } from './fence-xvm.ts';
import { filePrograms } from './file-programs.ts';
import { blkid, mkfsGfs2 } from './gfs2.ts';
import { blockdev, gfs2Edit, gfs2Jadd } from './gfs2-journals.ts';
import { journalctl } from './journal.ts';
import { readOnlyPrograms } from './read-only-programs.ts';
import { mmdebstrap } from './mmdebstrap.ts';
import { networkPrograms } from './network-programs.ts';
import { pacemakerPrograms, replaceConfigurationOnDisk } from './pacemaker-programs.ts';
import { isPackageInstalled, debianPackageByProgram, packagePrograms } from './packages.ts';
import { cmp } from './raw-disk.ts';
import { assertAllowedOnRhel5, NotAllowedError, runAsUserCommand } from './red-hat/assert-allowed.ts';
import { od } from './red-hat/image-programs.ts';
import { findRedHatHandler } from './red-hat/programs.ts';
import { isRedHat } from './red-hat/release.ts';
import { runRedHatShellLine } from './red-hat/sh.ts';
import { sbd } from './sbd.ts';
import { sshKeygen } from './ssh-keys.ts';
import { systemctl } from './systemctl.ts';
import { nft, runKernelPanicScript, createSshHandler, systemdRun, handleTransientUnits } from './fault-programs.ts';
import { findReadOnlyError } from './read-only-disk.ts';
import { virsh } from './virsh.ts';
import { xattrPrograms } from './xattrs.ts';
import { xl } from './xl.ts';
import { unwrapUserProgramArgv } from '../../util/user-program.ts';

/** `env NAME=VALUE… COMMAND` runs COMMAND. The variables are ignored. */
const env: ProgramHandler = (call) =>
  runProgram(call, call.args.slice(call.args.findIndex((arg) => !arg.includes('='))));

/** `probe-kvm.sh QEMU SECONDS KERNEL …` prints the BIOS and kernel banners, or times out if no kernel boots. */
const probeKvm: ProgramHandler = ({ world, machine, args: [qemu = '', seconds, kernel] }) => {
  if (!findHandler(machine.tree, qemu)) return fail(1, `sh: 1: exec: ${qemu}: not found`);
  const bios = 'SeaBIOS (version 1.16.2-debian-1.16.2-1)\n';
  if (!kernel) return succeed(bios);
  if (world.faults.kvm) return { code: 124, stdout: bios, seconds: Number(seconds) };
  return { code: 0, stdout: `${bios}[    0.000000] Linux version 6.1.0-41-amd64\n`, seconds: 1 };
};

/** `run-once.sh RECORD ID COMMAND…` */
const runOnce: ProgramHandler = (call) => {
  const [record = '', id, ...command] = call.args;
  const { tree } = call.machine;
  const append = (line = '') => tree.write(record, `${tree.readText(record) ?? ''}${line}\n`, 0o600);
  // The real command outlives a lab that is killed, so `midway` comes only after its result.
  const result = runAsUserCommand(() => runProgram({ ...call, midway: () => {} }, command));
  append(`started ${id}`);
  append(result.code === 0 ? id : `failed ${id}`);
  return result;
};

/** `run-script.sh END_MARKER [INTERPRETER]`, with the script on stdin. */
const runScript: ProgramHandler = ({ args: [endMarker = ''], input, ...call }) =>
  runProgram({ ...call, input: Buffer.alloc(0) }, ['sh', '-c', input.toString().slice(0, -endMarker.length)]);

/**
 * `sh FILE` or `sh -c`. Supports a single unquoted command, cibadmin, `"$@" || …`, `… exec "$@"` and the command
 * lines that fault-programs.ts simulates.
 */
const shell: ProgramHandler = (call) => {
  const userArgv = unwrapUserProgramArgv(['sh', ...call.args]);
  if (userArgv) return runAsUserCommand(() => runProgram(call, userArgv));
  const redHatResult = isRedHat(call.machine.tree) && runRedHatShellLine(call);
  if (redHatResult) return redHatResult;
  const [flag = '', line = '', ...extra] = call.args.filter((arg) => arg !== '-e');
  const script = flag.startsWith('/') ? call.machine.tree.readText(flag) : undefined;
  if (script !== undefined) return runProgram(call, ['sh', '-c', script]);
  if (flag === '-c' && line.startsWith('"$@" || ')) {
    const first = runProgram(call, extra.slice(1));
    // Retrying the command would fail in the same way.
    return first.code === 0 || line.endsWith('"$@"; }') ? first : fail(2, `sh: not simulated: ${line}`);
  }
  if (line.startsWith('# run-once.sh\n')) return runOnce({ ...call, args: extra.slice(1) });
  if (line.startsWith('# run-script.sh\n')) return runScript({ ...call, args: extra.slice(1) });
  // A simulated guest shuts down at once.
  if (line.startsWith('# is-shutting-down.sh\n')) return { code: 1 };
  // Every simulated file belongs to root.
  if (line.startsWith('# check-links.sh\n')) return succeed();
  if (line.startsWith('# probe-kvm.sh\n')) return probeKvm({ ...call, args: extra.slice(1) });
  // cibadmin with a file, followed by crm_verify(8) to explain a rejection.
  if (flag === '-c' && line.startsWith('cibadmin '))
    return runProgram(call, [...(line.split(' "$0"')[0] ?? '').split(' '), ...extra]);
  if (flag === '-c' && line.startsWith(`CIB_file=${cibPath} cibadmin --replace -o configuration --xml-file "$0"`))
    return replaceConfigurationOnDisk({ ...call, args: extra });
  if (flag === '-c' && line.endsWith('; exec "$@"')) return runProgram(call, extra.slice(1));
  return flag === '-c' && /^[\w./= -]+$/.test(line) && extra.length === 0
    ? runProgram(call, line.split(' '))
    : runKernelPanicScript(call);
};

const timeout: ProgramHandler = (call) => {
  const [limit = '', ...command] = call.args;
  const result = runProgram(call, command);
  return (result.seconds ?? 0) > Number.parseFloat(limit)
    ? { ...result, code: 124, seconds: Number.parseFloat(limit) }
    : result;
};

const which: ProgramHandler = ({ machine, args }) => {
  const found = args.filter((name) => findHandler(machine.tree, name));
  const missing = isRedHat(machine.tree) ? args.filter((name) => !found.includes(name)) : [];
  const stderr = missing.map(
    (name) => `/usr/bin/which: no ${name} in (/usr/local/sbin:/usr/sbin:/sbin:/usr/bin:/bin)\n`,
  );
  return {
    code: found.length === args.length ? 0 : 1,
    stdout: found.map((name) => `/usr/bin/${name}\n`).join(''),
    stderr: stderr.join(''),
  };
};

const programs: Readonly<Record<string, ProgramHandler>> = {
  ...copyPrograms,
  ...diskPrograms,
  ...filePrograms,
  ...readOnlyPrograms,
  ...networkPrograms,
  ...packagePrograms,
  ...pacemakerPrograms,
  ...xattrPrograms,
  blkid,
  blockdev,
  'corosync-cfgtool': corosyncCfgtool,
  'corosync-cmapctl': corosyncCmapctl,
  cmp,
  'corosync-quorumtool': corosyncQuorumtool,
  env,
  fence_xvm: fenceXvm,
  gfs2_edit: gfs2Edit,
  gfs2_jadd: gfs2Jadd,
  journalctl,
  'mkfs.gfs2': mkfsGfs2,
  mmdebstrap,
  nft,
  od,
  'qemu-system-x86_64': () => fail(1, 'qemu-system-x86_64: simulated only through probe-kvm.sh'),
  sh: shell,
  sbd,
  'ssh-keygen': sshKeygen,
  ssh: createSshHandler((call, argv) => runProgram(call, argv)),
  systemctl: (call) => handleTransientUnits(call, runProgram) ?? systemctl(call),
  'systemd-run': systemdRun,
  timeout,
  virsh,
  which,
  xl,
};

const stripDirectory = (program: string) => program.replace(/^\/(usr\/)?s?bin\//, '');

/** Returns a program's handler, or undefined if the program is not installed. */
function findHandler(tree: ProgramCall['machine']['tree'], program: string): ProgramHandler | undefined {
  const name = stripDirectory(program);
  if (isRedHat(tree)) return findRedHatHandler(tree, name, programs);
  const owner = Object.hasOwn(debianPackageByProgram, name) ? debianPackageByProgram[name] : undefined;
  if (owner !== undefined && !isPackageInstalled(tree, owner)) return undefined;
  return Object.hasOwn(programs, name) ? programs[name] : undefined;
}

/**
 * Runs a command line on a machine. Like sh, it returns 127 if the program is missing.
 * @throws NotAllowedError if the machine runs RHEL and the command is not known to work there
 */
export function runProgram(
  call: Omit<ProgramCall, 'program' | 'args'>,
  [program = '', ...args]: readonly string[],
): ProgramResult {
  const handler = findHandler(call.machine.tree, program);
  if (program === '') return succeed();
  const isRhel = isRedHat(call.machine.tree);
  if (isRhel) assertAllowedOnRhel5(stripDirectory(program), args);
  if (!handler)
    return { code: 127, stderr: isRhel ? `sh: ${program}: command not found\n` : `sh: 1: ${program}: not found\n` };
  if (program === 'sh' && args[1]?.startsWith('# copy-into-image.sh\n'))
    return copyIntoImage({ ...call, program, args: args.slice(3) });
  const refused = call.machine.name === 'dom0' && findReadOnlyError(call.world, [program, ...args]);
  if (refused) return refused;
  try {
    return handler({ ...call, program, args });
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    if (isRhel) throw new NotAllowedError(1, `${program}: ${error.message}`);
    return fail(1, `${program}: ${error.message}\nTry '${program} --help' for more information.`);
  }
}
