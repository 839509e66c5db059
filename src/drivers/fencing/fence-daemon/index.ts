import { markedScript } from '../../../formats/seal.ts';
import { ownFile } from '../../../steps/own-file.ts';
import { service } from '../../../steps/service.ts';
import { step } from '../../../steps/step.ts';
import { missingUnitFile, unitFileSettles } from '../../../steps/unit-file.ts';
import { noAnswer } from '../causes.ts';
import { daemonInUnit } from '../daemon-in-unit.ts';
import { reinstallFenceXvm } from '../fence-xvm.ts';
import type { FencingDriver } from '../fencing-driver.ts';
import { fenceDaemonChecks } from './checks.ts';
import daemon from './daemon.py';
import { fenceDaemonOf, fenceDaemonUnit, restartFenceDaemon } from './unit.ts';

const files: FencingDriver['files'] = (lab) => [fenceDaemonOf(lab).program, fenceDaemonOf(lab).unitFile];

/** The fencing driver for xl. lab brings a daemon of its own, because fence_virtd has no backend for xl. */
export const fenceDaemon: FencingDriver = {
  ...daemonInUnit({
    name: 'the fence daemon',
    reinstall: reinstallFenceXvm,
    again: restartFenceDaemon,
    silent: noAnswer,
    unit: (lab) => fenceDaemonOf(lab).unit,
    settings: files,
  }),
  name: 'fence-daemon',
  rules: ({ fencing: { address } }) =>
    address.includes(':') ? [{ path: ['fencing', 'address'], expected: 'an IPv4 address with toolstack xl' }] : [],
  packages: [{ name: 'python3', elsewhere: ['/usr/bin/python3', 'python3', 'python3', 'python'] }],
  files,
  checks: fenceDaemonChecks,

  steps(lab) {
    const { unit, unitFile, program } = fenceDaemonOf(lab);
    const settle = { timeoutMs: 60_000, hint: `look at: ${lab.host.name}# journalctl -u ${unit}` };
    return {
      configuration: (slot) =>
        ownFile({ ...slot, title: 'Write the fence daemon' }, lab, {
          path: program,
          mode: 0o644,
          text: markedScript(lab.name, daemon),
        }),
      unit: (slot) =>
        step({ ...slot, title: `Write ${unitFile}`, settle: unitFileSettles(unit) }, (readers) =>
          missingUnitFile(readers, lab, { unit, text: fenceDaemonUnit(lab) }),
        ),
      service: (slot) =>
        service(
          { ...slot, title: 'Start the fence daemon', settle },
          { unit, running: true, staleAfter: [...files(lab), lab.fencing.key] },
        ),
    };
  },
};
