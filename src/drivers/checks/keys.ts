import { readUnitState } from '../../facts/unit-state.ts';
import type { Guest, Lab, LabOnHost } from '../../config/lab.ts';
import { chapterIds } from '../../model/ids.ts';
import {
  brokenResult,
  type Problem,
  createRerunChaptersFix,
  createDoctorCheck,
  type Fix,
  okResult,
  joinNames,
  readFromAllGuests,
  unknownResult,
} from './check.ts';
import { advise, labRestart } from '../../model/hint.ts';

const abbreviateDigest = (digest: string | undefined) => digest?.slice(0, 12) ?? 'no key';

/**
 * Checks that "fence_xvm.key [must be] exactly the same on the domUs and dom0". Only digests are read, never keys.
 * @param daemon - the fence daemon's systemd unit and the fix that restarts it, since it reads the key only at
 *   startup. Omitted for fence_xvmd, which skips the stale key check.
 */
export const fencingKeysMatchCheck = (lab: LabOnHost, daemon?: { readonly unit: string; readonly restartFix: Fix }) =>
  createDoctorCheck('keys', lab, async (readers) => {
    const { host } = readers;
    const path = lab.fencing.key;
    const [hostDigest, guests, keyTime, state] = await Promise.all([
      host.digest(path),
      readFromAllGuests(lab, readers, (guest) => guest.digest(path)),
      host.read(['stat', '-c', '%Y', path]),
      daemon && readUnitState(host, daemon.unit),
    ]);
    if (hostDigest === undefined)
      return brokenResult(`${path} is missing on ${lab.host.name}`, keyMissingOnHostCause(lab));
    const guestDigests = guests.answers.map(({ guest, answer }) => `${guest.name} ${abbreviateDigest(answer)}`);
    const observed = [`sha256 ${lab.host.name} ${abbreviateDigest(hostDigest)}`, ...guestDigests].join(', ');
    const withoutKey = guests.answers.find(({ answer }) => answer === undefined);
    if (withoutKey) return brokenResult(observed, keyMissingInGuestCause(lab, withoutKey.guest));
    const withOtherKey = guests.answers.find(({ answer }) => answer !== hostDigest);
    if (withOtherKey) return brokenResult(observed, keyMismatchCause(lab, withOtherKey.guest));
    if (daemon && state?.started && Number(keyTime.stdout) > state.started) {
      return brokenResult(`${observed}; the host's key was modified after the fence daemon started`, {
        name: 'daemon-stale',
        message: `the fence daemon is using a stale key: ${path} was modified after the daemon started`,
        fix: daemon.restartFix,
      });
    }
    if (guests.silent.length > 0) return unknownResult(`${observed}; ${joinNames(guests.silent)} did not respond`);
    return okResult(observed, 'all keys match');
  });

export const keyMissingOnHostCause = (lab: LabOnHost): Problem => ({
  name: 'key-missing-on-dom0',
  message: `fencing key ${lab.fencing.key} is missing on ${lab.host.name}`,
  fix: createRerunChaptersFix(
    advise('generate a key and restart the fence daemon (then run ', labRestart, ' to copy the key to the guests)'),
    chapterIds.fencingKey,
    chapterIds.fenceDaemon,
  ),
});

const redistributeKeyFix: Fix = {
  message: "restart the guests to give them the host's fencing key",
  command: labRestart,
};

export const keyMissingInGuestCause = ({ fencing: { key } }: Lab, { name }: Guest): Problem => ({
  name: 'key-missing-in-guest',
  message: `fencing key ${key} is missing on ${name}`,
  fix: redistributeKeyFix,
});

export const keyMismatchCause = ({ host }: LabOnHost, { name }: Guest): Problem => ({
  name: 'keys-differ',
  message: `${name} and ${host.name} have different fencing keys`,
  fix: redistributeKeyFix,
});
