import { flatMapAsync } from '../../util/async-arrays.ts';
import { FileReadError } from '../../model/errors.ts';
import { decodeText } from '../../model/change.ts';
import type { LabContext } from '../../labs/context.ts';

/**
 * Parses the time in which at least one task has waited for a CPU since the boot, in microseconds (the kernel's
 * psi.rst). Returns NaN if the kernel does not report it.
 */
export const parseCpuWaitUs = (pressure = ''): number => Number(/^some .* total=(\d+)$/m.exec(pressure)?.[1]);

/**
 * Starts measuring the CPU pressure on the machines that run the guests.
 * @returns a function that reads the share of the time since then in which tasks waited for a CPU on the busiest
 *   machine, from 0 to 1. It is undefined if no kernel reports it
 */
export async function startCpuPressureMeter({ hosts, place }: LabContext) {
  const read = async (name: string) => {
    const pressure = await hosts
      .host(name)
      .readFile('/proc/pressure/cpu')
      .catch((error: unknown) => {
        // A kernel that was booted with psi=0 may have the file, but refuses to read it.
        if (!(error instanceof FileReadError)) throw error;
        return undefined;
      });
    return { at: performance.now(), waitMs: parseCpuWaitUs(decodeText(pressure)) / 1000 };
  };
  const starts = await Promise.all(place.machines.map(async (name) => ({ name, ...(await read(name)) })));
  return async (): Promise<number | undefined> => {
    const shares = await flatMapAsync(starts, async (start) => {
      const { at, waitMs } = await read(start.name);
      return [(waitMs - start.waitMs) / (at - start.at)].filter(Number.isFinite);
    });
    return shares.length > 0 ? Math.min(1, Number(Math.max(...shares).toFixed(2))) : undefined;
  };
}
