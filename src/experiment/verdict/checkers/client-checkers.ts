import type { ClientConfig } from '../../clients/client-options.ts';
import type { HistoryChecker } from '../../run/experiment.ts';
import { duplicateWritesChecker } from './duplicate-writes.ts';
import { lostWritesChecker } from './lost-writes.ts';
import { singleActiveChecker } from './single-active.ts';
import { createDowntimeChecker } from '../outages.ts';

/** Returns the checkers for the clients' request history, or none if there are no clients. */
export const listClientCheckers = (
  clients: Pick<ClientConfig, 'maxDowntime'> | undefined,
): readonly HistoryChecker[] =>
  clients
    ? [lostWritesChecker, duplicateWritesChecker, singleActiveChecker, createDowntimeChecker(clients.maxDowntime)]
    : [];
