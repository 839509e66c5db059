import { readEpochSeconds } from '../../facts/machine.ts';
import type { LabOnHost } from '../../config/lab.ts';
import {
  readFromAllGuests,
  brokenResult,
  createCommandFix,
  okResult,
  type DoctorCheck,
  createDoctorCheck,
  unknownResult,
} from './check.ts';

const maxSkewSeconds = 30;

/**
 * Compares the guests' clocks with the host's. The host's clock is read before and after, because a busy guest can
 * take a minute to respond.
 */
export const clockSkewCheck = (lab: LabOnHost): DoctorCheck =>
  createDoctorCheck('clocks', lab, async (readers) => {
    const { host } = readers;
    const before = await readEpochSeconds(host);
    const { answers } = await readFromAllGuests(lab, readers, readEpochSeconds);
    const now = await readEpochSeconds(host);
    const withTime = answers.filter(({ answer }) => answer > 0);
    if (!before || !now || withTime.length === 0) return unknownResult('could not read the host and guest clocks');
    const differences = withTime.map(({ guest, answer }) => ({
      guest,
      // Zero if the guest's time lies between the two host readings.
      skew: Math.min(answer - before, 0) + Math.max(answer - now, 0),
    }));
    const observed = differences.map(({ guest, skew }) => `${guest.name} ${skew < 0 ? '' : '+'}${skew} s`).join(', ');
    const skewed = differences.find(({ skew }) => Math.abs(skew) > maxSkewSeconds);
    if (!skewed) return okResult(`offset from ${lab.host.name}: ${observed}`, 'log timestamps are comparable');
    const { name } = skewed.guest;
    return brokenResult(`offset from ${lab.host.name}: ${observed}`, {
      name: 'clock-skew',
      message:
        `${name}'s clock is ${Math.abs(skewed.skew)} s ` +
        `${skewed.skew < 0 ? 'behind' : 'ahead of'} ${lab.host.name}`,
      fix: { ...createCommandFix('set the clock', name, ['date', '-u', '-s', `@${now}`]), id: 'set-clock' },
    });
  });
