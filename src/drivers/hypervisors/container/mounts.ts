import type { Guest } from '../../../config/lab.ts';
import { type Change, command, decodeText } from '../../../model/change.ts';
import { RestartRequiredError } from '../../../model/errors.ts';
import type { CommandResult } from '../../../model/host.ts';
import type { HostReaders } from '../../../model/step.ts';
import { toPlainText } from '../../../util/text.ts';
import { readDeviceAndInode } from '../../../steps/mounts/identity.ts';
import { shareListPath, renderShareList, resolveSharedDirectories } from '../../../steps/mounts/shares.ts';
import { assertNoUnsafeLinks } from '../../../steps/unsafe-links.ts';
import { mountSharesScriptPath } from './programs.ts';
import { advise, labRestart } from '../../../model/hint.ts';
import type { Mount } from '../../../config/guest-content.ts';

/**
 * Returns the changes that give a running container exactly these mounts. At boot they are applied automatically.
 */
export async function planContainerMounts(
  { on }: Pick<HostReaders, 'on'>,
  guest: Guest,
  mounts: readonly Mount[],
): Promise<readonly Change[]> {
  const shares = resolveSharedDirectories(mounts);
  const [record, identities] = await Promise.all([
    on(guest.host).readFile(`${shareListPath}.${guest.name}`),
    Promise.all(shares.map(({ to }) => readDeviceAndInode(on(guest.name), to))),
  ]);
  const areMounted = shares.every(({ identity }, n) => identities[n] === identity);
  if (areMounted && (decodeText(record) ?? '') === renderShareList(shares)) return [];
  await assertNoUnsafeLinks(
    on(guest.name),
    shares.map(({ to }) => to),
  );
  const why = `update the mounts on ${guest.name}: ${shares.map(({ to }) => to).join(', ') || 'none'}`;
  function explain({ stderr }: CommandResult): string {
    if (!stderr.includes('needs a restart')) return 'change the "to" path of this mount in lab.yaml';
    const hint = advise('the mount stays writable until the guest restarts; to restart the guests, run: ', labRestart);
    throw new RestartRequiredError(`on ${guest.host}: ${toPlainText(stderr)}`, hint);
  }
  return [command(['perl', mountSharesScriptPath, shareListPath, guest.name], { on: guest.host, why, explain })];
}
