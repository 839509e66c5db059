import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import saveScript from '../../../../src/drivers/hypervisors/kvm/save.sh';
import { sh } from '../../../../src/model/sh.ts';
import { createFakeHostRoot, cleanExitResult } from '../fake-host.ts';

/** Simulates a guest that writes to its disk right up to the pause, and again on resuming. */
const virsh = `shift 5
case $1 in
  suspend) printf 'at the stop' > "$ROOT/guests/$2.img" ;;
  list) [ "$3" != --state-paused ] || echo molly ;;
  save) printf memory > "$3" ;;
  resume) printf 'after the save' > "$ROOT/guests/$2.img" ;;
esac`;

const save = sh(saveScript, '/snapshots', 'clean', 'molly', '/guests/molly.img');

test('a snapshot captures disk and memory at the same instant, and the guest keeps running', () => {
  const { write, read, run } = createFakeHostRoot({ virsh });
  write('/guests/molly.img', 'before the save');

  expect(run(save)).toEqual(cleanExitResult);

  expect(read('/snapshots/clean/molly.save')).toBe('memory');
  expect(read('/snapshots/clean/molly.img')).toBe('at the stop');
  expect(read('/guests/molly.img')).toBe('after the save');
});

test('memory left by an interrupted save is excluded from the next snapshot', () => {
  const { root, write, run } = createFakeHostRoot({ virsh });
  write('/guests/molly.img', 'before the save');
  write('/snapshots/.new/frederick.save', 'old memory');

  expect(run(save)).toEqual(cleanExitResult);

  expect(readdirSync(`${root}/snapshots/clean`)).toEqual(['molly.img', 'molly.save']);
});
