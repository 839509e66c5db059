import { afterAll, beforeAll, describe } from 'vitest';
import { expectDone, file, isGiven, lab } from '../real/lab.ts';
import { theDoctorNamesEachCause } from '../real/provoked.ts';

describe('lab doctor', () => {
  beforeAll(async () => expectDone(await lab(['up', '--yes', '--file', file])));
  afterAll(async () => {
    if (!isGiven) await lab(['sandbox', 'destroy', '--file', file]);
  });

  theDoctorNamesEachCause();
});
