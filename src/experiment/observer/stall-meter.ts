import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import type { TimeSpan } from '../../util/time-span.ts';

const sampleIntervalMs = 100;
const cpuCount = availableParallelism();

/** The total stall time so far, in milliseconds. */
interface StallSample {
  readonly at: number;
  readonly stallMs: number;
}

/**
 * Reads the time in which a cgroup's tasks have waited for a CPU that another cgroup was using: the `full` line of its
 * cpu.pressure (the kernel's psi.rst). The kernel averages it over the CPUs, but each wait adds to a failover in full.
 * @returns NaN if the cgroup is gone, or the kernel is older than 5.13 or was booted with psi=0
 */
export function readStallMs(path: string): number {
  try {
    const averageUs = Number(/^full .* total=(\d+)$/m.exec(readFileSync(path, 'utf8'))?.[1]);
    return (cpuCount * averageUs) / 1000;
  } catch (error) {
    if (['ENOENT', 'ENODEV', 'ENOTSUP'].includes((error as NodeJS.ErrnoException).code ?? '')) return NaN;
    throw error;
  }
}

/** Records when a cluster was stalled by the rest of the machine. */
export class StallMeter implements Disposable {
  readonly #path: string;
  readonly #samples: StallSample[] = [];
  readonly #timer = setInterval(() => this.#sample(), sampleIntervalMs);

  /** @param path - the cluster's cpu.pressure */
  constructor(path: string) {
    this.#path = path;
    this.#sample();
  }

  #sample(): void {
    this.#samples.push({ at: Date.now(), stallMs: readStallMs(this.#path) });
  }

  /** Returns the stall time during a span of epoch milliseconds, or NaN if it is unknown. */
  getStallMs({ from, to }: TimeSpan): number {
    this.#sample();
    const first = this.#samples.findLast(({ at }) => at <= from) ?? this.#samples[0];
    const last = this.#samples.find(({ at }) => at >= to) ?? this.#samples.at(-1);
    return (last?.stallMs ?? NaN) - (first?.stallMs ?? NaN);
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}
