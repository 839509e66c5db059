import { expect, test } from 'vitest';
import { assertHasCommands } from '../../../../src/drivers/clusters/pacemaker/resource-file/format.ts';
import { prepareScriptLaunch } from '../../../../src/drivers/clusters/pacemaker/resource-file/script.ts';
import { validateScriptRun } from '../../../../src/drivers/clusters/pacemaker/resource-file/script-log.ts';

const entry = (kind: string, line: number, code: number, command: string, errors = '') =>
  `${kind}:${line}:${code}:${btoa(command)}:${btoa(errors)}\n`;

/** Judges a script that logged these entries and exited with 0. */
const judge = (script: string, ...log: readonly string[]) =>
  validateScriptRun('own', script, { code: 0, stdout: `${log.join('')}<cib/>`, stderr: '' });

const create = 'pcs resource create vip IPaddr2 password=hunter2';

test.each([create, `${create} || true`, `if ${create}; then :; fi`, `${create} | tee log`])(
  'a failed change fails the file with its line and error, but without its arguments: %s',
  (line) => {
    expect(() => judge(`#!/bin/bash\n\n${line}`, entry('called', 3, 1, create, 'Error: bad option'))).toThrow(
      /^own:3: `pcs resource create` failed with exit code 1\n +Error: bad option$/,
    );
  },
);

test.each([
  ['true\npcs resource \\\n  crate vip', entry('called', 3, 1, 'pcs resource crate vip'), 'own:2:'],
  ['pcs resource delete vpi', entry('called', 1, 1, 'pcs resource delete vpi', 'does not exist'), 'own:1:'],
  [`${create}\n  op monitor`, entry('missing', 2, 127, 'op'), 'own:2: `op`'],
  ['pcss resource create vip || true', entry('missing', 1, 127, 'pcss'), 'own:1: `pcss`'],
  ['crm configure < absent', entry('unhandled', 1, 1, 'crm configure < absent'), 'own:1: `crm configure`'],
  ['node a\n\nprimitive b Dummy', entry('called', 0, 1, 'crm configure load', 'ERROR: b: bad'), 'own:3:'],
  ['pcs -f cfg resource create a', entry('called', 1, 0, 'pcs -f cfg resource create a'), 'never pushed'],
  ['echo hello', '', 'ran no pcs, crm or cibadmin command'],
])('%j is rejected', (script, log, message) => {
  expect(() => judge(script, log)).toThrow(message);
});

test.each([
  ['pcs -f cfg resource config vip', 'called', 1],
  ['crm configure show vip', 'called', 1],
  ['pcs resource delete old || true', 'called', 1],
  ['cibadmin --modify -x a.xml || true', 'called', 105],
  ['firewall-cmd --reload || true', 'missing', 127],
  ['pcs resource create a anything options="-d -f /etc/a"', 'called', 0],
])('%s does not fail the file', (line, kind, code) => {
  const log = [entry(kind, 1, code, line.replace(' || true', ''), 'does not exist'), entry('called', 2, 0, create)];
  expect(judge(`${line}\n${create}`, ...log).cib).toBe('<cib/>');
});

test.each([
  ['sudo corosync-cmapctl |\n  grep members  # both nodes', [1, 2]],
  ['\npcs status --full 2>&1 | grep -E "a|b"', [2]],
  ['ip=$(corosync-cmapctl)', []],
  ['cibadmin -Q > cfg', []],
  ['cat cfg | crm configure', []],
  ['pcs status || mkdir /srv/a', []],
])('the lines of %j that may fail are %j', (script, lines) => {
  expect(prepareScriptLaunch(script).queryLines).toEqual(lines);
});

test.each([`# ${create}\n`, `[root@db1 ~]# ${create}`, '#!/bin/bash\nset -euo pipefail\n\n# later\n'])(
  '%j has no commands',
  (text) => {
    expect(() => assertHasCommands(text, 'own')).toThrow('own: this file contains no commands');
  },
);
