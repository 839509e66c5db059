/*
 * What lab may run on a RHEL 5 dom0 or guest. The simulator rejects everything else, and so does the PATH with which
 * test/rhel5/ runs the scripts. Before adding a program or an option, find it in the source named here.
 */

/** What a program accepts. */
export interface AllowedUsage {
  /** The options, separated by spaces and without their values. Single letters may be combined, as in `-rf`. */
  readonly options: string;
  /** Must match the other arguments, joined by spaces. Also used as a POSIX extended regular expression. */
  readonly operands?: RegExp;
  /** Set if the first operand starts another command, whose options are its own. */
  readonly runsCommand?: true;
}

/** The ssh_config(5) settings that lab passes to dom0's ssh. */
const sshSettings = [
  'BatchMode',
  'ConnectTimeout',
  'GlobalKnownHostsFile',
  'IdentitiesOnly',
  'IdentityFile',
  'LogLevel',
  'ServerAliveCountMax',
  'ServerAliveInterval',
  'StrictHostKeyChecking',
  'UserKnownHostsFile',
];

/** The programs by source: the version in RHEL 5.1, whose man pages list these options. A string is `options`. */
const programsBySource: Readonly<Record<string, Readonly<Record<string, string | AllowedUsage>>>> = {
  'attr 2.4.32': { getfattr: '-d -n --absolute-names --only-values', setfattr: '-n -v -x' },
  'bash 3.1': {
    bash: { options: '-c -e -l', runsCommand: true },
    sh: { options: '-c -e', runsCommand: true },
  },
  'coreutils 5.97': {
    basename: '',
    cat: '',
    chmod: '-R',
    chown: '--reference',
    cp: '-a -p -T --no-preserve --remove-destination --sparse',
    date: '-s -u',
    dd: { options: '', operands: /^((if|of|bs|count|seek|skip)=[^=]+( |$)|conv=((fsync|notrunc),?)+( |$))+$/ },
    df: '-B1 -P -T',
    dirname: '',
    echo: '',
    env: { options: '', runsCommand: true },
    head: '-c -n',
    id: '-n -u',
    install: '-d -D -g -m -o',
    ln: '-f -s',
    ls: '-1 -a -A',
    mkdir: '-m -p',
    mv: '-f -i -T',
    nohup: { options: '', runsCommand: true },
    od: '-A -j -N -t -v',
    readlink: '-m -n',
    rm: '-f -r -R',
    rmdir: '--ignore-fail-on-non-empty',
    seq: '',
    sha256sum: '-c --check',
    sleep: '',
    stat: '-c -L --printf',
    sync: '',
    tail: '-F -n -q --lines --pid --verbose',
    test: '-e -w',
    touch: '',
    true: '',
    uname: '-m -n -r -s',
    wc: '-c -l',
  },
  'curl 7.15.5': { curl: '--config --fail --location --output --show-error --silent' },
  'diffutils 2.8.1': { cmp: '-n' },
  'e2fsprogs 1.39': { blkid: '-c', debugfs: '-c -f -R -w', e2fsck: '-f -n -p -y' },
  'findutils 4.2.27': {
    find: '-delete -maxdepth -mindepth -name -o -print0 -printf -prune -size -type -xdev',
    xargs: { options: '-0 -r', runsCommand: true },
  },
  'grep 2.5.1': { grep: '-a -e -E -F -H -I -l -o -q -r -s -v -x -Z' },
  'initscripts 8.45 and chkconfig 1.3.30': { chkconfig: '--add --del --level --list', service: '' },
  'iproute 2.6.18': {
    ip: { options: '-4 -o', operands: /^((address|maddr|neigh|rule) show|route (flush|get|replace|show))( |$)/ },
    ss: '-a -l -n -p -t -u',
  },
  'iptables 1.3.5': { iptables: '-d -i -I -j -p -s --dport', 'iptables-save': '-c' },
  'iputils 20020927': { ping: '-c -W' },
  'mktemp 1.5': { mktemp: '-d' },
  'ncurses 5.5': { tput: '' },
  'OpenSSH 4.3p2': {
    ssh: {
      options: '-F -i -o -p -t -T',
      // Settings come before the destination, and the remote command after it.
      operands: new RegExp(`^(((${sshSettings.join('|')})=)?[^ =]+ )*[^ =]+@[^ =]+( |$)`),
    },
    'ssh-keygen': '-b -C -f -N -P -q -t -y',
    'ssh-keyscan': '-t -T',
  },
  'Perl 5.8.8': { perl: { options: '-e', runsCommand: true } },
  'procps 3.2.7': { pgrep: '-d -x', pkill: '-KILL -STOP -x', ps: '-o -p' },
  'psmisc 22.2 and SysVinit 2.86': { killall: '', pidof: '', runlevel: '' },
  'rpm 4.4.2': { rpm: '-q' },
  'sed 4.1.5': { sed: '-e -i -n -u' },
  'tar 1.15.1': {
    tar: '-c -C -f -i -p -x --dereference --help --no-same-owner --no-same-permissions --sparse',
  },
  'util-linux 2.13-pre7': {
    blockdev: '--flushbufs',
    flock: '-n -s -w',
    kill: '-INT -KILL -TERM',
    script: '-c -f -q',
    setsid: { options: '', runsCommand: true },
    sfdisk: '-d',
  },
  'which 2.16': { which: '' },

  // The options of these programs vary within RHEL 5. Their handlers reject what the installed version lacks.
  'cman 2.0.73 to 2.0.98, and 3.0.12 on RHEL 6 guests': {
    ccs_config_validate: '',
    ccs_tool: '',
    cman_tool: '-Dwarn -r -S',
    fence_node: '',
    fence_xvm: '-a -d -H -k -o -p -t',
    fence_xvmd: '-a -d -f -h -I -k -L -p -U -X',
    group_tool: '',
    mkqdisk: '-c -l -L',
  },
  'gfs2-utils 0.1.38': { gfs2_jadd: '-j -J', 'mkfs.gfs2': '-j -O -p -t' },
  'python-virtinst 0.103': {
    'virt-install':
      '--bridge --extra-args --file --location --mac --name --noautoconsole --nographics --paravirt --ram --uuid',
  },
  'Xen 3.0.3': { xm: '--long' },
};

/** The allowed programs, by name. */
export const allowedPrograms: ReadonlyMap<string, AllowedUsage & { readonly source: string }> = new Map(
  Object.entries(programsBySource).flatMap(([source, programs]) =>
    Object.entries(programs).map(
      ([name, usage]) => [name, { source, ...(typeof usage === 'string' ? { options: usage } : usage) }] as const,
    ),
  ),
);

/** Programs that lab tries on every host and can do without. On RHEL 5, they are not found. */
export const optionalPrograms: readonly string[] = ['gfs2_edit', 'nft', 'unshare'];

/** The scripts that may run on RHEL 5, relative to src/. Each needs a test in test/rhel5/. */
export const allowedScripts: readonly string[] = [
  'api/copy-receive.sh',
  'api/copy-send.sh',
  'api/relay.pl',
  'experiment/faults/wait-for-ping-loss.sh',
  'experiment/faults/signal.sh',
  'experiment/observer/logs/follow-logs.sh',
  'experiment/observer/logs/read-syslog.pl',
  'experiment/observer/logs/server-logs.sh',
  'experiment/run/versions.sh',
  'hosts/enter-directory.sh',
  'hosts/lock.sh',
  'hosts/sessions.sh',
  'hosts/stop-command.sh',
  'hosts/supervisor.sh',
  'hosts/write-file.sh',
  'steps/check-links.sh',
  'steps/copy-into-image.sh',
  'steps/is-shutting-down.sh',
  'steps/run-once.sh',
  'steps/run-script.sh',
  'steps/trees/unpack.sh',
  'util/run-user-program.sh',
];
