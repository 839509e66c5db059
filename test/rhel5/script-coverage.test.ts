import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { allowedScripts } from '../../src/places/simulator/red-hat/allow-list.ts';

/** The scripts and directories under src/ that never run on a RHEL 5 dom0 or guest, by reason. */
const unreachableScripts: Readonly<Record<string, readonly string[]>> = {
  'runs on the machine that runs lab': [
    'cli/',
    'experiment/programs/',
    'experiment/run/clean-up-on-exit.sh',
    'experiment/run/kill-marked-processes.sh',
    'hosts/filter-login-output.sh',
    'hosts/send-heartbeats.sh',
  ],
  'needs a sandbox': ['hosts/namespaces/', 'places/sandbox/', 'steps/trees/archive.sh', 'steps/trees/sync-tree.sh'],
  'needs another toolstack': [
    'drivers/hypervisors/begin-save.sh',
    'drivers/hypervisors/container/',
    'drivers/hypervisors/kvm/',
    'drivers/hypervisors/xen-xl/',
    'experiment/faults/disk-errors.sh',
    'facts/probe-kvm.sh',
  ],
  'needs another fence device': [
    'drivers/fencing/fence-daemon/',
    'drivers/fencing/ipmi/',
    'drivers/fencing/pdu/',
    'drivers/fencing/power.sh',
    'drivers/fencing/redfish/',
    'drivers/fencing/start-devices.sh',
    'drivers/fencing/virsh/',
  ],
  'needs Debian or OCI guests': [
    'drivers/systems/debian/',
    'drivers/systems/set-addresses.sh',
    'steps/images/add-packages.sh',
    'steps/mounts/',
  ],
  'needs Pacemaker or cluster.health': [
    'drivers/clusters/pacemaker/',
    'experiment/check/',
    'experiment/clients/',
    'experiment/clusters/pacemaker/',
    'experiment/clusters/service/',
    'experiment/observer/evidence/',
    'experiment/observer/list-listeners.sh',
    'experiment/observer/list-processes.sh',
    'experiment/observer/watch-changes.sh',
    'experiment/run/is-packaged.sh',
    'util/run-isolated.sh',
  ],
  'needs systemd or unshare(1) on the host': [
    'drivers/checks/probe-firewall.pl',
    'experiment/faults/wait-for-dropped-packet.sh',
  ],
};

const unreachable = Object.values(unreachableScripts).flat();
const scripts = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter((path) =>
  /\.(sh|bash|pl|py)$/.test(path),
);

test('every script is on the RHEL 5 allow list, unless it cannot run there', () => {
  const reachable = scripts.filter((path) => !unreachable.some((prefix) => path.startsWith(prefix)));

  expect(reachable.toSorted()).toEqual(allowedScripts.toSorted());
});

test('every exception still matches a script', () => {
  expect(unreachable.filter((prefix) => !scripts.some((path) => path.startsWith(prefix)))).toEqual([]);
});

test('every script on the allow list has a suite in test/rhel5/ that is named after it', () => {
  const titles = readdirSync(import.meta.dirname)
    .map((name) => readFileSync(join(import.meta.dirname, name), 'utf8'))
    .filter((text) => /^const \{.*\} = useRhel5Userland\(\);$/m.test(text))
    .flatMap((text) => text.match(/^describe\('.*'/gm) ?? []);

  expect(allowedScripts.filter((path) => !titles.some((title) => title.includes(path)))).toEqual([]);
});

// Debian's bash does not have this bug, so the wrappers cannot reproduce it. A daemon would keep the connection open.
test.each(allowedScripts)('%s avoids `exec COMMAND 3>&-`, with which bash 3.2 leaks the old descriptor', (path) => {
  const code = readFileSync(join('src', path), 'utf8').replaceAll(/^\s*#.*/gm, '');

  expect(code).not.toMatch(/\bexec [a-z"$]([^;|&'\n]|'[^']*')*[<>]/);
});
