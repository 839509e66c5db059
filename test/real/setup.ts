import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
// This import chooses one seed for all workers.
import '../soak.ts';
import { installed } from './machine.ts';

/**
 * Installs the packages for the box, and builds the images of the box and of a new machine. Without this, several
 * tests would do it at the same time.
 */
export async function setup(): Promise<void> {
  // Several projects of one run have this setup.
  if (process.env.REAL_TESTS_ARE_SET_UP) return;
  process.env.REAL_TESTS_ARE_SET_UP = 'yes';
  // Tests call lab as users do who have it in PATH.
  process.env.PATH = `${resolve('.')}:${process.env.PATH}`;
  const directory = mkdtempSync(join(tmpdir(), 'labtest-'));
  const file = join(directory, 'lab.yaml');
  writeFileSync(file, 'name: labsetup\nhypervisor: kvm\nhost: sandbox\nguests: { molly: {} }\n');
  const sandbox = (verb: string) =>
    execa(process.execPath, [resolve('dist/lab.js'), 'sandbox', verb, '--file', file], {
      env: { XDG_STATE_HOME: directory },
      stdio: 'inherit',
    });
  await sandbox('up');
  await sandbox('destroy');
  await installed('bookworm');
  rmSync(directory, { recursive: true });
}
