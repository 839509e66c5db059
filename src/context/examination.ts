import type { Finding } from '../doctor/checks/check.ts';
import type { Diagnosis } from '../doctor/examine.ts';

/** What the doctor found. */
export interface Examination {
  /** The name of the lab. */
  readonly lab: string;
  /** Where its hosts are, in words. */
  readonly where: string;
  /** One for each layer, the lowest first. */
  readonly findings: readonly Finding[];
  readonly diagnosis: Diagnosis;
}
