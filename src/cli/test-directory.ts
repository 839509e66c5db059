import { dirname, join, relative } from 'node:path';
import { fileOf, findLab } from '../labs/find-lab.ts';
import type { LabFlags } from './options.ts';

/** The directory test/ of the project. `--file` does not choose another one, because a project may have several. */
export const testDirectory = (options: LabFlags) =>
  options.file === undefined ? relative('', join(dirname(fileOf(findLab(options))), 'test')) || '.' : 'test';
