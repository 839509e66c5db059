import { driversFor } from '../../drivers/index.ts';
import { firstGuest } from '../../lab/lab.ts';
import { typed } from '../called.ts';
import type { Context } from '../context.ts';

/** Tells that a test on emulated guests can pass although the software has a race. */
export async function warnIfEmulated({ lab, hosts }: Context): Promise<void> {
  const accelerator = await driversFor(lab).hypervisor.accelerator?.(hosts.host(firstGuest(lab).host), lab);
  if (accelerator !== 'emulation') return;
  process.stderr.write(
    `lab: the guests are emulated, so races of a few seconds may not show\n  a new lab of containers runs at full speed: ${typed('lab up --hypervisor container')}\n`,
  );
}
