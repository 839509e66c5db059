import { LabError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';
import { advise, labUp, verbatim } from '../../../model/hint.ts';

/** The daemons that can serve qemu:///system (libvirt, "Libvirt Daemons"). */
const daemons = ['libvirtd', 'virtqemud'];

/**
 * Stops a read-only command from socket-activating libvirt, which would start all autostart domains and networks.
 * @throws LabError if systemd is listening on behalf of a daemon that is not running
 */
export async function assertLibvirtAlreadyStarted(host: HostReader): Promise<void> {
  const units = ['service', 'socket'].flatMap((kind) => daemons.map((daemon) => `${daemon}.${kind}`));
  const states = (await host.read(['systemctl', 'is-active', ...units])).stdout.split('\n');
  const isActive = (unit: string) => states[units.indexOf(unit)] === 'active';
  const socketActivated = daemons.find((daemon) => isActive(`${daemon}.socket`));
  if (socketActivated === undefined || daemons.some((daemon) => isActive(`${daemon}.service`))) return;
  throw new LabError(
    `${socketActivated} is not running on ${host.name}; ` +
      'querying libvirt would start the daemon and all autostart domains',
    advise(
      'run ',
      labUp,
      `, or start the daemon manually on ${host.name}: `,
      verbatim(`systemctl start ${socketActivated}`),
    ),
  );
}
