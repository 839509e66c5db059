import type * as doctor from './api/diagnosis/run-checks.ts';
import type * as status from './api/status.ts';
import type * as output from './formats/change-output.ts';
import type * as session from './labs/session.ts';
import type { Formatted } from './model/hint.ts';

export { type GuestHandle, type LabEvent, type LabHandle, type LabOptions, openLab } from './open-lab.ts';
export { type RecordedLab, useLab, type UseLabOptions } from './use-lab.ts';

export type { InjectedFault, FaultOptions } from './experiment/faults/inject.ts';
export type { Forward } from './api/forward.ts';
export type { GuestShell } from './api/guest-shell.ts';
export type { GuestStatus } from './api/status.ts';
export type { WaitCondition } from './api/wait.ts';
export type { Snapshot } from './model/snapshots.ts';
export type { ChangeRecord } from './formats/change-output.ts';

export {
  InvalidInputError,
  DeclinedError,
  LockHeldError,
  InterruptedError,
  LabError,
  ClusterStartError,
  RunFailedError,
} from './model/errors.ts';

// Programs receive every hint as a string.
export type DoctorReport = Formatted<doctor.DoctorReport>;
export type Question = Formatted<session.Question>;
export type Status = Formatted<status.Status>;
export type StepRecord = Formatted<output.StepRecord>;
