import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { kvmMigrateCommand } from '../../../../src/drivers/hypervisors/kvm/migrate.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import type { CommandChange } from '../../../../src/model/change.ts';
import { createTempDirectory } from '../../../cli/process.ts';

/** A virsh(1) stub. The domain pauses while its memory is copied, which takes $COPY tenths of a second. */
const virsh = `#!/bin/sh
case "$5" in
  domstate) [ -e paused ] && echo paused || echo running ;;
  domjobabort) touch aborted ;;
  migrate)
    touch paused
    for tenth in $(seq "$COPY"); do
      [ ! -e aborted ] || \
{ rm paused; echo 'error: operation aborted: migration out job: canceled by client' >&2; exit 1; }
      sleep 0.1
    done
    rm paused ;;
esac
`;

/**
 * Migrates molly.
 * @param token - the cluster's token timeout in milliseconds
 */
async function migrate(copyTenths: number, token: number) {
  const lab = parseLab(`hypervisor: kvm\nguests: {molly: {}, frederick: {}}\ncluster: {token: ${token}}`, 'lab.yaml');
  const [molly] = lab.guests;
  if (!molly) throw new Error('the lab has no guest');
  const { argv, explain } = kvmMigrateCommand(lab, molly, lab.hosts[0], 'emulation') as CommandChange;
  const cwd = createTempDirectory();
  writeFileSync(join(cwd, 'virsh'), virsh, { mode: 0o755 });
  const env = { PATH: `${cwd}:${process.env.PATH}`, COPY: String(copyTenths) };
  const { exitCode: code, stdout, stderr } = await execa(argv[0], argv.slice(1), { cwd, env, reject: false });
  return { code, hint: explain?.({ argv, code: code ?? 0, stdout, stderr }) };
}

test('migration succeeds if memory is copied within the token timeout', async () => {
  expect(await migrate(1, 60_000)).toEqual({ code: 0, hint: undefined });
});

test('on a busy host, migration aborts with an explanation before the guest is fenced', async () => {
  expect(await migrate(600, 1000)).toEqual({
    code: 1,
    hint: expect.stringMatching(/^the migration was aborted .* still running on the source host/),
  });
});
