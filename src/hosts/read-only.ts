import type { Argv } from '../model/host.ts';
import { unwrapUserProgramArgv } from '../util/user-program.ts';

/** Programs that are read-only regardless of their arguments. */
const readOnlyPrograms = [
  'cmp',
  'df',
  'getent',
  'getfattr',
  'getsubids',
  'grep',
  'id',
  'od',
  'pgrep',
  'pidof',
  'ping',
  'printenv',
  'readlink',
  'sha256sum',
  'ss',
  'ssh-keyscan',
  'stat',
  'tail',
  'test',
  'uname',
  // The user's `cluster.health` program, which docs/guides/without-pacemaker.md requires to be read-only.
  '/usr/local/sbin/lab-health',
  'which',
];

/** Read-only virsh commands. */
const virshReads = 'list|domcapabilities|domstate|domstats|dumpxml|net-list|net-dumpxml|net-dhcp-leases';

/**
 * The allowlist of read-only arguments for all other programs. A Reader rejects anything else, so a dry run cannot
 * modify a host by accident. Make sure that a command is read-only before adding it.
 */
const readOnlyArgs: Readonly<Record<string, RegExp>> = {
  // Without `-c /dev/null`, 2007-era blkid writes a cache file.
  blkid: /^(-p|-c \/dev\/null)( |$)/,
  // Rejects options that modify the CIB, such as -C (--create) and -D (--delete).
  cibadmin: /^(?!.*(^| )--?[cCrRuMDdEP]).*(-Q|--query)( |$)/,
  cman_tool: /^(status|nodes)$/,
  'corosync-cfgtool': /^-s$/,
  // Only a key name is allowed: options such as -s and -d modify keys.
  'corosync-cmapctl': /^[^ -][^ ]*$/,
  'corosync-quorumtool': /^-s/,
  crm_attribute: /^--query --quiet --node \S+ --name \S+$/,
  crm_mon: /(^| )-1( |$)/,
  crm_resource: /^--resource \S+ --get-parameter \S+$/,
  // `--simulate` acts on a temporary copy of the CIB.
  crm_simulate: /^--(live-check|xml-pipe) (--run|--simulate --output-as=xml( --node-down=\S+)?)$/,
  crm_verify: /^--xml-pipe$/,
  crmadmin: /^(-D|-S [^ ]*)$/,
  // `date +FORMAT` prints the time. With other arguments, date may set the clock.
  date: /^\+[^ ]*$/,
  dd: /^(?!.*(^| )of=).*(^| )if=/,
  'dpkg-query': /^-W/,
  // `-o null` is a no-op request (fence_xvm(8)).
  fence_xvm: /(^| )-o (list|null|status)( |$)/,
  fence_xvmd: /^-h$/,
  find: /^(--version|\/[^ ]+ -print0)$/,
  gfs2_edit: /^-p jindex [^ ]+$/,
  group_tool: /^ls$/,
  ip: /(^| )show( |$)|^route get /,
  'iptables-save': /^(-c)?$/,
  journalctl: /^(?!.*--(vacuum|rotate|flush|sync|relinquish|setup|update))/,
  loginctl: /^show-session$/,
  mkqdisk: /^-L$/,
  nft: /^list ruleset$/,
  nsenter: /^--target \d+ --mount --pid systemctl (is-system-running$|list-units |status )/,
  // `-T` only reports missing packages.
  pacman: /^-T /,
  rpm: /^-q( |$)/,
  sbd: /^-d [^ ]+ (dump|list)$/,
  service: /^[^ ]+ status$/,
  sfdisk: /^-d /,
  // The VM of probe-kvm.sh has no disks or network.
  sh: /^-c # (probe-kvm|is-shutting-down|check-links)\.sh\n/,
  // `-y` prints the public key. The empty passphrase prevents a prompt.
  'ssh-keygen': /^-y -P {2}-f [^ ]+$/,
  stonith_admin: /^-l [^ ]+$/,
  systemctl: /^(is-active|show|is-system-running)( |$)/,
  // These scripts modify only their private namespaces.
  unshare: /^(--mount perl -e # read-files|--net perl -e # probe-firewall)\.pl\n/,
  // One virsh argument may contain several commands separated by `;`.
  virsh: new RegExp(`^((-c|-k) [^ ]+ |-[^ ]+ )*(${virshReads})( [^;]*)?(; *(${virshReads})( [^;]*)?)*$`),
  xl: /^(list|info)( |$)/,
  xm: /^(list|info)( |$)/,
};

function isReadOnly([program = '', ...args]: readonly string[]): boolean {
  const inner = unwrapUserProgramArgv([program, ...args]);
  if (inner) return isReadOnly(inner);
  // Skip timeout(1)'s options and duration to get the command.
  if (program === 'timeout') return isReadOnly(args.slice(args.findIndex((arg) => !arg.startsWith('--')) + 1));
  if (readOnlyPrograms.includes(program)) return true;
  // `ssh HOST true` only tests the login. Longer commands are passed as one argument, so they never equal `true`.
  if (program === 'ssh') return args.at(-1) === 'true';
  return Object.hasOwn(readOnlyArgs, program) && readOnlyArgs[program]?.test(args.join(' ')) === true;
}

/** @throws Error if the command is not known to be read-only, which indicates a bug in the caller */
export function assertReadOnlyCommand(argv: Argv): void {
  if (!isReadOnly(argv)) throw new Error(`command is not on the read-only allowlist: ${argv.join(' ')}`);
}
