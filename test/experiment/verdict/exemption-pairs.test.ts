import { expect, test } from 'vitest';
import {
  advisoryTypes,
  buildRecord,
  buildViolation,
  exempt,
  failingTypes,
  judgeRecord,
  judgeRecords,
  violationTypes,
} from './records.ts';

test.for(failingTypes)('exempting %s never hides another type of violation', (exempted) => {
  const covered = exempted === 'lost-writes' ? [exempted, 'stale-reads'] : [exempted];
  for (const other of violationTypes.filter((type) => !covered.includes(type))) {
    const pair = [buildViolation(exempted), buildViolation(other)];
    const alone = judgeRecord(buildRecord('power', [buildViolation(other)]));
    const arrangements = [pair, pair.toReversed()].flatMap((violations) => [
      [buildRecord('power', violations)],
      [
        buildRecord('standby', violations.slice(0, 1)),
        buildRecord('power', violations.slice(1), { buildsOn: ['standby'] }),
      ],
    ]);

    for (const records of arrangements) {
      const { outcomes, exitCode } = judgeRecords(records, { exemptions: [exempt(exempted)] });

      const reported = outcomes
        .flatMap(({ findings }) => findings)
        .map(({ severity, violation }) => `${severity} ${violation.type}`);
      expect(reported.toSorted(), other).toEqual([`warning ${exempted}`, ...alone.findings].toSorted());
      expect(exitCode, other).toBe(advisoryTypes.includes(other) ? 0 : 1);
    }
  }
});
