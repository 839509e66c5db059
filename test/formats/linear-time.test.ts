import { expect, test } from 'vitest';
import { formatFileDiff } from '../../src/formats/change-output.ts';
import { canReloadCorosyncConf } from '../../src/drivers/clusters/pacemaker/cluster/corosync-conf.ts';
import { parseYamlSource } from '../../src/config/yaml-source.ts';
import { listResourceFilePackages } from '../../src/drivers/clusters/pacemaker/resource-file/format.ts';
import { parseScriptFenceDevices } from '../../src/drivers/clusters/pacemaker/fencing/user-devices.ts';
import { listVirtualIps } from '../../src/drivers/clusters/pacemaker/resource-file/virtual-ips.ts';
import { parseLvmRootOffset } from '../../src/facts/image-root.ts';
import { findUserAppendedText, renderMarkerLine, addMarkerChecksum } from '../../src/formats/ownership-marker.ts';
import { redactSecrets } from '../../src/model/redact.ts';

/*
 * These parsers read guest-controlled input. If they took quadratic time, a guest could keep lab busy for hours.
 */

const group = 'VolGroup00 {\nseqno = 1\nextent_size = 65536\npe_start = 2048\nlogical_volumes {\nroot {\nsegment1 {\n';
const marker = addMarkerChecksum(`${renderMarkerLine('lolcats')}\n`);

function scanResourceFile(text: string): undefined {
  for (const scan of [listResourceFilePackages, listVirtualIps, parseScriptFenceDevices]) scan(text);
}

test.each<readonly [string, string, string, (text: string) => unknown]>([
  ['LVM metadata', group, 'stripe_count = 1 ', parseLvmRootOffset],
  ['LVM stripes', group, 'stripe_count = 1 stripes = ["a", 0 ', parseLvmRootOffset],
  ['a managed file with a checksum mismatch', `an edit\n${marker}`, '\n', findUserAppendedText],
  ['unterminated ownership markers', '', 'Written by lab for ', findUserAppendedText],
  [
    'spaces in corosync.conf',
    'totem {\nname: a',
    ' ',
    (text: string) => void canReloadCorosyncConf(`${text}b`, 'totem {\n}\n'),
  ],
  [
    'unterminated node sections in corosync.conf',
    '',
    'node {\nname: a\n',
    (text: string) => void canReloadCorosyncConf(text, text),
  ],
  ...['password=', 'a:', '"', 'mysql ', 'echo ', '://a:', '<nvpair '].map(
    (text) => [`the secrets in "${text}"`, 'password: a ', text, (log: string) => void redactSecrets(log)] as const,
  ),
  ...['<!--', '<primitive ', 'IPaddr2 ', 'stonith create a b ', '@'].map(
    (repeated) => [`a resource file of "${repeated}"`, '', repeated, scanResourceFile] as const,
  ),
  ['aliases in lab.yaml', 'a: &a 1\nb:\n', '- *a\n', (text: string) => void parseYamlSource(text, 'f')],
])('parses %s in linear time', (_, prefix, repeated, parse) => {
  const times = [8, 256].map((kibibytes) => {
    const text = prefix + repeated.repeat((kibibytes * 1024) / repeated.length);
    const start = process.cpuUsage();
    expect(parse(text)).toBeUndefined();
    const { user, system } = process.cpuUsage(start);
    return user + system;
  });
  const [short = 0, long = 0] = times;
  // In microseconds. Input that is 32 times as long takes 32 times as long if linear, 1024 times if quadratic.
  expect(long / Math.max(short, 5000)).toBeLessThan(150);
});

test('a diff ends early if everything differs', () => {
  const lines = (seed: number) => Array.from({ length: 20_000 }, (_, n) => `${(n * seed) % 97}\n`).join('');
  const [before, after] = [Buffer.from(lines(7919)), Buffer.from(lines(31))];
  const change = { is: 'file', path: '/etc/hosts', mode: 0o644 } as const;
  expect(formatFileDiff({ ...change, before, after })).toBe('(diff omitted: more than 2000 lines differ)');
  expect(formatFileDiff({ ...change, after })).toContain('+30\n');
});
