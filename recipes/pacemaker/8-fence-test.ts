import { scopeLabToHost } from '../../src/config/lab.ts';
import type { NodesOnlyLab } from '../../src/config/nodes.ts';
import { causeToUnmetRequirement } from '../../src/drivers/checks/check.ts';
import { isEmulatedFenceDevice } from '../../src/drivers/fencing/emulated-device.ts';
import { getFenceXvmFlags } from '../../src/drivers/fencing/fence-xvm.ts';
import { listFenceGuestPairs } from '../../src/drivers/fencing/null-test.ts';
import { detectDuplicateDomain } from '../../src/drivers/hypervisors/guest-checks.ts';
import { getDrivers, listFencingDrivers } from '../../src/drivers/index.ts';
import { $, command } from '../../src/model/change.ts';
import type { HostReaders } from '../../src/model/step.ts';
import { chapter } from '../../src/steps/chapter.ts';
import { requireCondition } from '../../src/steps/task.ts';

/** Tests fencing by having each node send a no-op request that targets the next node. */
export const fenceTestChapter = chapter('8', 'Fence test', ({ on, inParallel }, nodes: NodesOnlyLab) => {
  const lab = scopeLabToHost(nodes);

  // Not in the cookbook: if a guest were defined on two hosts, one could report it as fenced while it was still
  // running on the other.
  if (lab.hosts.length > 1) {
    const checkDuplicates = async (readers: HostReaders) =>
      causeToUnmetRequirement(await detectDuplicateDomain(readers, lab, getDrivers(lab).hypervisor));
    on(lab.firstHost.name).step(
      'once',
      requireCondition('Check that each guest is defined on only one host', checkDuplicates),
    );
  }

  // "Test fence_xvm fencing."
  // Unlike fence_xvmd, these daemons keep running during the test, which reads their logs.
  // sbd is not tested here because it needs the quorum disk, which is set up with the cluster.
  inParallel(listFencingDrivers(lab), (device) =>
    inParallel(listFenceGuestPairs(nodes), (pair) => {
      if (!device.verifyPath) return;
      const { from, at } = pair;
      const name = `${from.name}-at-${at.name}`;

      if (isEmulatedFenceDevice(device)) {
        // Not in the cookbook: test an emulated device by querying the guest's power status.
        const { argv, input } = device.request(lab, at, 'status');
        const status = command(argv, { input, why: 'query the power status' });
        on(from.name).step(`${device.name}-${name}`, device.verifyPath(lab, pair, status));
      } else {
        // "fence_xvm -H frederick -ddd -o null"
        on(from.name).step(
          name,
          device.verifyPath(lab, pair, $`fence_xvm ${getFenceXvmFlags(lab)} -H ${at.name} -ddd -o null`),
        );
      }
    }),
  );
});
