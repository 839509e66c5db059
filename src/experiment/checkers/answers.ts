import type { Operation } from '../clients/start-clients.ts';

/** The writes that the software has acknowledged. */
export const writesIn = (operations: readonly Operation[]) =>
  operations.filter(({ f, answered }) => f === 'add' && answered);

/** The reads that the software has answered. */
export const readsIn = (operations: readonly Operation[]) =>
  operations.filter(({ f, answered }) => f === 'read' && answered);
