import { resolve } from 'node:path';
import type { TestProject } from 'vitest/node';
import suites from '../suites.json';
import { ensureImages, labKinds } from './images.ts';
import { ensureMinimalDebian } from './machine.ts';
import { installPackages } from './oci.ts';

/** The first lab installs packages on this machine, so it must run alone. */
async function prepareThisMachine(): Promise<void> {
  // Several vitest projects in one run share this setup.
  if (process.env.REAL_TESTS_ARE_SET_UP) return;
  process.env.REAL_TESTS_ARE_SET_UP = 'yes';
  // Tests invoke lab through PATH, as users do.
  process.env.PATH = `${resolve('.')}:${process.env.PATH}`;
  await ensureImages('containers');
  await installPackages('skopeo', 'umoci');
}

const isLabKind = (name: string): name is keyof typeof labKinds => name in labKinds;

/**
 * Builds the images that a suite's files share, so that they do not race to build them.
 * Each entry of the suite's `prebuild` is a key of `labKinds`, or a Debian release for `bootMachine`.
 */
export async function setup(project: TestProject): Promise<void> {
  await prepareThisMachine();
  const prebuild = suites.find(({ name }) => name === project.name)?.prebuild ?? [];
  await Promise.all(prebuild.map((name) => (isLabKind(name) ? ensureImages(name) : ensureMinimalDebian(name))));
}
