import { renderMarkerLine, parseOwnershipMarker, addMarkerChecksum } from '../formats/ownership-marker.ts';
import { type Change, command, file, decodeText } from '../model/change.ts';
import type { HostReader } from '../model/host.ts';
import { readUnitState } from '../facts/unit-state.ts';
import { planManagedFileRemoval } from './managed-file.ts';

/**
 * Renders the unit file comment that records whether a service was running before lab reconfigured it. A unit
 * without this comment was created by lab.
 */
export const renderPreviousStateComment = (unit: string, state: string) => `# ${unit} was ${state} before.\n`;

const unitDirectory = '/etc/systemd/system';

/**
 * Returns the changes that stop every service with a lab's ownership marker and remove its unit file and
 * configuration, including services that lab.yaml no longer needs. Services that were originally running are
 * restarted with their original configuration.
 * @param isSelected - limits the removal to some unit files and config files, by path
 */
export async function planManagedServicesRemoval(
  host: HostReader,
  lab: string,
  isSelected: (path: string) => boolean = () => true,
): Promise<readonly Change[]> {
  const [markers, names = []] = await Promise.all([
    host.read(['grep', '-rsH', 'Written by lab for ', unitDirectory]),
    host.list('/etc'),
  ]);
  const paths = markers.stdout.split('\n').flatMap((line) => {
    // grep(1) prints `PATH:TEXT`.
    const [path = ''] = line.split(':');
    return parseOwnershipMarker(line, path)?.lab === lab && isSelected(path) ? [path] : [];
  });
  const services = await Promise.all(
    paths.map(async (path) => {
      const unit = path.slice(unitDirectory.length + 1).replace(/\.service(\.d\/.*)?$/, '');
      const [bytes, { isOff, active }, removed] = await Promise.all([
        host.readFile(path),
        readUnitState(host, unit),
        planManagedFileRemoval(host, lab, path),
      ]);
      const wasActive = decodeText(bytes)?.includes(renderPreviousStateComment(unit, 'active')) === true;
      return { path, unit, bytes, wasActive, isOff, hasFailed: active === 'failed', removed };
    }),
  );
  const confs = names.filter((name) => /^fence_virt.*\.conf$/.test(name) && isSelected(`/etc/${name}`));
  const removed = (await Promise.all(confs.map((name) => planManagedFileRemoval(host, lab, `/etc/${name}`)))).flat();
  if (services.length + removed.length === 0) return [];
  const reload = command(['systemctl', 'daemon-reload']);
  return [
    ...services.flatMap(({ unit, isOff }) => (isOff ? [] : [command(['systemctl', 'stop', unit])])),
    // systemd would list a failed unit even after its file is gone.
    ...services.flatMap(({ unit, hasFailed }) => (hasFailed ? [command(['systemctl', 'reset-failed', unit])] : [])),
    ...removed,
    // Remove the unit files last: they record which services were originally running, and the next run needs that
    // if this one is killed. lab's settings must be gone before the services restart, though, so first reduce each
    // file to just that record.
    ...services.flatMap(({ path, unit, bytes, wasActive }) => {
      const stub = addMarkerChecksum(`${renderMarkerLine(lab)}\n${renderPreviousStateComment(unit, 'active')}`, path);
      return wasActive ? [file(path, 0o644, stub, bytes), reload, command(['systemctl', 'start', unit])] : [];
    }),
    ...services.flatMap((service) => service.removed),
    reload,
  ];
}
