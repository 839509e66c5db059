import type { ConfigRisk } from '../inspection.ts';

/** A risk, only its message, or false if it does not apply. */
export type PossibleRisk = ConfigRisk | string | false;

/** Returns the risks that apply, attributed to `resource`. */
export const collectRisks = (risks: readonly PossibleRisk[], resource?: string): readonly ConfigRisk[] =>
  risks
    .filter((risk) => risk !== false)
    .map((risk) => ({ resource, ...(typeof risk === 'string' ? { message: risk } : risk) }));
