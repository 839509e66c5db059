import { resolve } from 'node:path';
import type { TestProject } from 'vitest/node';
// This import chooses one seed for all workers.
import '../seed.ts';
import { imagesOf } from './images.ts';
import { installed } from './machine.ts';
import { install } from './oci.ts';

/** The first lab installs the packages of this machine, so it comes alone. */
async function prepareThisMachine(): Promise<void> {
  // Several projects of one run have this setup.
  if (process.env.REAL_TESTS_ARE_SET_UP) return;
  process.env.REAL_TESTS_ARE_SET_UP = 'yes';
  // Tests call lab as users do who have it in PATH.
  process.env.PATH = `${resolve('.')}:${process.env.PATH}`;
  await imagesOf('containers');
  await install('skopeo', 'umoci');
}

/** Builds what several tests need. Without this, they would all build it at the same time. */
export async function setup({ name }: TestProject): Promise<void> {
  await prepareThisMachine();
  if (name === 'real/containers') await Promise.all([installed('bookworm'), imagesOf('containersWithoutCluster')]);
  if (name === 'real/machines') await Promise.all([installed('trixie'), imagesOf('machines')]);
}
