import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { misbehaviour } from '../../../src/drivers/fencing/power.ts';
import { quote } from '../../../src/hosts/quote.ts';
import { directory, expectDone, lab, summary, told } from '../lab.ts';
import { isFullSoak, soakRows } from '../../soak.ts';

/*
 * Each fence device, with a lab of its own, and how it misbehaves.
 * Prints the figures of the table in docs/internals/benchmarks.md.
 */

const devices = soakRows(['ipmi'], ['redfish', 'pdu', 'virsh', 'sbd']);
const kinds = (Object.keys(misbehaviour) as (keyof typeof misbehaviour)[]).filter(
  (kind) => isFullSoak || kind === 'stays-off',
);

/** What really happens to the guest. */
const really = {
  late: 'restarts',
  slow: 'restarts',
  stuck: 'runs on',
  lies: 'runs on',
  'stays-off': 'is off',
  dead: 'runs on',
  locked: 'runs on',
} as const satisfies Record<keyof typeof misbehaviour, string>;

describe.each(devices)('the fence device %s', (device) => {
  mkdirSync(join(directory, device), { recursive: true });
  const file = join(directory, device, 'lab.yaml');
  const text =
    `name: ${device}\n` +
    `hypervisor: ${device === 'sbd' ? 'kvm' : 'container'}\n` +
    'guests: { molly: {}, frederick: {} }\n' +
    `fencing: { device: ${device} }\n`;
  writeFileSync(file, text);
  const run = (...args: readonly string[]) => lab([...args, '--file', file]);
  const inMolly = (...argv: readonly string[]) => lab(['ssh', 'molly', '--file', file, '--', quote(argv)]);
  const onHost = async (script: string) =>
    (await lab(['sandbox', 'ssh', '--file', file, '--', 'sh', '-c', script])).stdout.trim();
  afterAll(async () => {
    await run('sandbox', 'destroy', '--yes');
  });

  it('fences a guest, which comes back', async () => {
    const up = await run('up', '--yes');
    expectDone(up);
    told(`${device}: up`, up);
    const trial = await run('fence-test', '--real', 'frederick', '--yes');
    expectDone(trial);
    told(`${device}: ${/frederick was fenced.* · \S+ s/.exec(trial.stdout)?.[0]}`, trial);
    const again = await run('up', '--json');
    expect(summary(again)).toMatchObject({ changed: 0, later: 0, failed: 0 });
  });

  // The quorum disk is no device that can misbehave. The journey `fence-devices` has a trial with a device that lies.
  describe.runIf(device !== 'sbd')('when it misbehaves', { tags: 'variant' }, () => {
    it.each(kinds)('%s', async (kind) => {
      // Otherwise the cluster would fence frederick a second time, because it loses the node.
      await lab(['ssh', 'frederick', '--file', file, '--', 'systemctl stop pacemaker corosync']);
      const before = await onHost('virsh domid frederick');
      expectDone(await run('fault', 'device', 'frederick', kind));
      const { code, seconds } = await inMolly('stonith_admin', '--reboot', 'frederick', '-t', '120');
      const after = await onHost('virsh domid frederick');
      expectDone(await run('fault', 'end'));
      await onHost('virsh start frederick');
      // Pacemaker logs what the agent said.
      const log = await inMolly('journalctl', '-t', 'pacemaker-fenced', '-o', 'cat', '-S', `-${Math.ceil(seconds)}s`);
      const [error = ''] = /(?<=ERROR: )(?!Please use).+(?= \])|(?<=could not be executed: ).+/.exec(log.stdout) ?? [];
      const says = code === 0 ? 'success' : error;
      const happened = after === before ? 'runs on' : after === '-' ? 'is off' : 'restarts';
      process.stdout.write(`| ${device} | \`${kind}\` | ${says} | ${code}, ${Math.round(seconds)} s | ${happened} |\n`);
      expect(happened).toBe(really[kind]);
    });
  });
});
