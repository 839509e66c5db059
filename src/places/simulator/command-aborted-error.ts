import { LabError } from '../../model/errors.ts';

/** Thrown from `midway` to kill a running simulated command. */
export class CommandAbortedError extends LabError {}
