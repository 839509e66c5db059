import { command } from '../../../model/change.ts';
import { Foreign } from '../../../model/errors.ts';
import type { Reader } from '../../../model/host.ts';
import { rootOffset } from '../../../facts/image-root.ts';
import { markOn, newFile } from '../../../steps/marks.ts';
import { awaited, step } from '../../../steps/step.ts';
import type { HypervisorDriver } from '../hypervisor-driver.ts';
import { xmDomains } from './xm-list.ts';

/** The name of the domain in which virt-install runs the installer. */
const name = 'Default';

/** The domain of an installer that runs now, perhaps of another lab. Undefined if none runs. */
export const installerOn = async (host: Reader) => (await xmDomains(host)).find((domain) => domain.name === name);

/**
 * Installs the default image with virt-install(1). The virt-install of RHEL 5 returns while the installer still runs in the domain
 * `Default`. So lab waits until this domain has ended.
 */
export const xmInstall: NonNullable<HypervisorDriver['install']> = (
  { name: lab, image, network, adopt = [] },
  { location, extraArgs },
  placed,
) => {
  // lab creates this file after a successful installation.
  const finished = `${image.path}.installed`;
  const readProgress = async (host: Reader) => {
    const [done, disk, installer] = await Promise.all([host.stat(finished), host.stat(image.path), installerOn(host)]);
    return { done, isWritten: (disk?.allocated ?? 0) > 0, installer };
  };
  const started = step(placed, async ({ host }) => {
    const { done, isWritten, installer } = await readProgress(host);
    if (installer && installer.uuid !== image.uuid)
      throw new Foreign(
        `there is a domain ${name} that lab did not start: the installer's domain has that name`,
        `wait until it is gone, or rename it: xm rename ${name} OTHER`,
      );
    if (done || isWritten || installer) return [];
    const { path: file, uuid } = image;
    // `ram` is in MiB, and has the cookbook's value.
    const machine = Object.entries({ name, ram: '256', file, uuid, bridge: network.bridge, mac: network.mac });
    const options = machine.flatMap(([key, value]) => [`--${key}`, value]);
    const source = ['--location', location, ...(extraArgs.length > 0 ? ['--extra-args', extraArgs.join(' ')] : [])];
    return [command(['virt-install', '--paravirt', ...options, '--nographics', '--noautoconsole', ...source])];
  });
  const ended = awaited(
    { ...placed, id: `${placed.id}-ended`, title: 'Wait for the installer to end', after: [started] },
    { timeoutMs: 7_200_000, hint: `watch it on dom0: xm console ${name}` },
    async ({ host }) => {
      const { done, isWritten, installer } = await readProgress(host);
      if (done) return undefined;
      if (installer) return `the installer runs (xm console ${name})`;
      return isWritten ? undefined : 'nothing was installed yet';
    },
  );
  const last = { ...placed, id: `${placed.id}-finished`, title: 'See that the image can boot', after: [ended] };
  const verified = step(last, async ({ host }) => {
    const [done, owner, { isWritten, installer }] = await Promise.all([
      markOn(host, finished),
      markOn(host, image.path),
      readProgress(host),
    ]);
    if (done === lab) return [];
    if (isWritten && owner !== lab && !adopt.includes(image.path))
      throw new Foreign(`${image.path} is not this lab's`, 'image: {install: none} in lab.yaml uses it as it is');
    // Throws if the image has no root file system.
    if (isWritten && !installer) await rootOffset(host, image.path);
    return newFile(finished, lab, (fresh) => [command(['touch', fresh])]);
  });
  return [started, ended, verified];
};
