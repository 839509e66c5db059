import { useLab } from 'cluster-lab';
import { expect, test } from 'vitest';

test('the agent reports a failure if the device accepts "off" and does nothing', { timeout: 900_000 }, async () => {
  const lab = await useLab();
  const fence = () => lab.guest('molly').$`stonith_admin --reboot frederick -t 200`.nothrow();
  await lab.guest('frederick').$`systemctl stop pacemaker corosync`;
  await lab.fault('device', 'frederick', 'stuck');
  expect((await fence()).ok).toBe(false);
  await lab.endFaults();
  expect((await fence()).ok).toBe(true);
});
