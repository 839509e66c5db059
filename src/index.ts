export { type GuestHandle, type LabEvent, type LabHandle, type LabOptions, openLab } from './open-lab.ts';
export { type RecordedLab, useLab, type UseLabOptions } from './use-lab.ts';

export type { DoctorReport } from './api/diagnosis/run-checks.ts';
export type { InjectedFault, FaultOptions } from './experiment/faults/inject.ts';
export type { Forward } from './api/forward.ts';
export type { GuestShell } from './api/guest-shell.ts';
export type { Question } from './labs/session.ts';
export type { GuestStatus, Status } from './api/status.ts';
export type { WaitCondition } from './api/wait.ts';
export type { Snapshot } from './model/snapshots.ts';
export type { ChangeRecord, StepRecord } from './formats/change-output.ts';

export {
  InvalidInputError,
  DeclinedError,
  LockHeldError,
  InterruptedError,
  LabError,
  ClusterStartError,
  RunFailedError,
} from './model/errors.ts';
