import { getDrivers } from '../../../drivers/index.ts';
import type { Guest, Lab } from '../../../config/lab.ts';
import { truncateCommand } from '../../../model/errors.ts';
import { runOrThrow, runToExit } from '../../../util/run-or-throw.ts';
import { pollIgnoringFailures } from '../../../util/poll.ts';
import { getClusterTestAdapter } from '../../clusters/index.ts';
import { AnomalyError } from '../../run/experiment.ts';
import { assertFenceTestSupported, type FenceScenario, pickVictimAndSurvivor } from '../fence-scenario.ts';
import { assertFenceOutcome } from '../fence-outcome.ts';
import { describeCommandExit, clusterReactionTimeoutMs, type FenceTestObserver } from '../fence-test-observer.ts';
import { type FenceCommand, formatFenceCommand } from '../../../drivers/fencing/fencing-driver.ts';

interface FenceRequest {
  readonly operation: 'reboot' | 'off';
  /** Whether the survivor contacts the fence device directly, bypassing the cluster. */
  readonly direct: boolean;
}

/** How soon the guest must restart after the fence device reports success. */
const deviceTimeoutMs = 60_000;

/**
 * Creates the `--real GUEST` scenario, in which a healthy guest is fenced at another guest's request.
 * @throws InvalidInputError
 */
export function createFenceRequestScenario(
  lab: Lab,
  guest: string,
  { operation, direct }: FenceRequest,
): FenceScenario {
  if (operation === 'off' && !direct) assertFenceTestSupported(lab, 'off', '--off without --direct');
  const { fencing } = getDrivers(lab);
  const { victim, survivor } = pickVictimAndSurvivor(lab, guest);
  const clusterArgv = direct ? undefined : getClusterTestAdapter(lab).fence?.(guest, operation);
  const request: FenceCommand = clusterArgv ? { argv: clusterArgv } : fencing.request(lab, victim, operation);
  const { argv, input } = request;
  return {
    name: [operation, ...(direct ? ['direct'] : []), guest].join('-'),
    title: `Fence ${guest} (${operation}${direct ? ', direct' : ''})`,
    message: `fence ${guest} from ${survivor.name}: ${formatFenceCommand(request)}`,
    powersOff: guest,
    victim,
    survivor,
    injectCommands: [[survivor.name, argv, input]],
    async run(observer) {
      const requester = observer.host(survivor.name);
      const result = await (direct
        ? fencing.run(requester, request)
        : runToExit(requester, argv, { input, timeoutMs: clusterReactionTimeoutMs }));
      observer.recordMilestone('answeredMs', `${argv[0]} ${describeCommandExit(result)}`);
      if (result.code !== 0)
        throw new AnomalyError('fencing', `${truncateCommand(argv.join(' '))} ${describeCommandExit(result)}`);
      // Some fence devices preserve the domain. The restart is then only detectable once the guest responds again,
      // which can take longer.
      if (!fencing.keepsDomain) await assertRestarted(observer, victim);
      // After a direct request, the cluster fences the lost node too, which may power it back on.
      const mayBePoweredOn = direct && !fencing.keepsDomain;
      if (operation === 'off' && mayBePoweredOn) await assertPoweredOff(observer, victim);
      await assertFenceOutcome(observer, [victim]);
      if (operation !== 'off') return;
      // A guest that the cluster powered off stays off until `lab up` starts it.
      if (!mayBePoweredOn) await assertPoweredOff(observer, victim);
      else if (fencing.powersOn && (await observer.readDomainId(victim)) === '') await powerOn(observer, victim);
    },
  };
}

/** @throws AnomalyError */
async function assertPoweredOff(observer: FenceTestObserver, victim: Guest): Promise<void> {
  if ((await observer.readDomainId(victim)) !== '')
    throw new AnomalyError('fencing', `${victim.name} was not powered off`);
}

/**
 * Waits until the fence device has restarted the victim.
 * @throws AnomalyError on timeout, after powering off the victim so that it cannot write to the shared disk
 */
async function assertRestarted(observer: FenceTestObserver, victim: Guest): Promise<void> {
  if (await pollIgnoringFailures(async () => (await observer.readRestartedGuests()).length > 0, deviceTimeoutMs))
    return;
  await runOrThrow(observer.host(victim.host), getDrivers(observer.lab).hypervisor.argv('destroy', victim));
  observer.log(`powered off ${victim.name} through the hypervisor`);
  throw new AnomalyError('fencing', `the fence device reported success, but ${victim.name} kept running`);
}

/**
 * Checks that the survivor can power the victim back on through the fence device.
 * @throws AnomalyError
 */
async function powerOn(observer: FenceTestObserver, victim: Guest): Promise<void> {
  const { fencing } = getDrivers(observer.lab);
  const command = fencing.request(observer.lab, victim, 'on');
  const result = await fencing.run(observer.host(observer.survivor.name), command);
  const domain = await observer.readDomainId(victim);
  const request = `${command.argv[0]} -o on`;
  if (result.code !== 0 || domain === '')
    throw new AnomalyError('fencing', `${request} ${describeCommandExit(result)}`);
  observer.recordMilestone('onMs', `${victim.name} is running again after "${request}" (domain ID ${domain})`);
}
