import { chapterIds } from '../../../model/ids.ts';
import { createRerunChaptersFix } from '../../checks/check.ts';
import { readUnitState } from '../../../facts/unit-state.ts';
import { renderMarkerLine } from '../../../formats/ownership-marker.ts';
import { decodeText } from '../../../model/change.ts';
import { renderPreviousStateComment } from '../../../steps/managed-services.ts';
import type { FenceDaemonInfo } from '../diagnose-request.ts';
import { createDaemonDriverBase } from '../systemd-daemon.ts';
import type { FencingDriver } from '../fencing-driver.ts';
import { fenceVirtdChecks } from './checks.ts';
import { renderFenceVirtConf } from './fence-virt-conf.ts';
import { restartVirtdFix, getVirtdUnitInfo } from './unit.ts';
import { advise, labCommand } from '../../../model/hint.ts';

/**
 * Returns whether fence_virtd was active or inactive before lab reconfigured it, as recorded in the drop-in. Falls
 * back to the current state if there is no drop-in.
 */
const getOriginalState = (dropIn: string | undefined, active: string) =>
  /^# \S+ was (active|inactive) before\.$/m.exec(dropIn ?? '')?.[1] ??
  (['active', 'activating'].includes(active) ? 'active' : 'inactive');

export const fenceVirtdDaemonInfo: FenceDaemonInfo = {
  name: 'fence_virtd',
  restartFix: restartVirtdFix,
  causeWithoutLog: {
    name: 'log-silent',
    message: 'fencing failed, and the cause is unknown because fence_virtd is not logging requests',
    fix: createRerunChaptersFix(
      advise("enable fence_virtd's request logging before rerunning ", labCommand('doctor')),
      chapterIds.fenceDaemon,
    ),
  },
};

/** The fencing driver for libvirt hosts. */
export const fenceVirtdDriver: FencingDriver = {
  ...createDaemonDriverBase({
    ...fenceVirtdDaemonInfo,
    unit: (lab) => getVirtdUnitInfo(lab).unit,
    files: (lab) => [getVirtdUnitInfo(lab).conf, getVirtdUnitInfo(lab).unitFile],
    // The unit file or drop-in may have been removed manually.
    logsRequests: async (host, lab) =>
      decodeText(await host.readFile(getVirtdUnitInfo(lab).unitFile))?.includes('-d2') === true,
  }),
  // `otherDistros` lists the program, then its Fedora, openSUSE and Arch Linux packages ('' if unavailable).
  packages: [
    { name: 'fence-virt', otherDistros: ['/usr/sbin/fence_xvm', 'fence-virt', '', ''] },
    {
      name: 'fence-virtd',
      otherDistros: ['/usr/sbin/fence_virtd', 'fence-virtd fence-virtd-libvirt fence-virtd-multicast', '', ''],
    },
  ],
  service(lab) {
    const { unit, conf, unitFile, unitText } = getVirtdUnitInfo(lab);
    const configuration = {
      path: conf,
      mode: 0o600,
      // The stock file from this Debian package may be replaced as long as it is unmodified.
      providedBy: 'fence-virtd',
      text: `${renderMarkerLine(lab.name)}\n${renderFenceVirtConf(lab)}`,
      alternative: 'set fencing.port in lab.yaml to another port (such as 1230)',
    };
    return {
      displayName: unit,
      files: [configuration],
      unit,
      unitFile,
      async unitText(host) {
        const [bytes, { active }] = await Promise.all([host.readFile(unitFile), readUnitState(host, unit)]);
        return (
          `${renderMarkerLine(lab.name)}\n` +
          `${renderPreviousStateComment(unit, getOriginalState(decodeText(bytes), active))}${unitText}`
        );
      },
    };
  },
  checks: fenceVirtdChecks,
};
