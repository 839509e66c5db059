import { $ } from '../../../model/change.ts';
import { Foreign } from '../../../model/errors.ts';
import type { Reader } from '../../../model/host.ts';
import { holdsData } from '../../../facts/holds-data.ts';
import { rootOffset } from '../../../facts/image-root.ts';
import { alsoAdopted, foreign, markOn } from '../../../steps/marks.ts';
import { awaited, type Slot, step } from '../../../steps/step.ts';
import type { HypervisorDriver } from '../hypervisor-driver.ts';
import type { Step } from '../../../model/step.ts';
import type { Image, Lab } from '../../../config/lab.ts';
import type { Install } from '../../../config/schema/image.ts';
import { xmDomains } from './xm-list.ts';
import { usualSystemBytes } from '../../../steps/debian-image.ts';

/** The name of the domain in which virt-install runs the installer. */
const name = 'Default';

/** The domain of an installer that runs now, perhaps of another lab. Undefined if none runs. */
export const installerOn = async (host: Reader) => (await xmDomains(host)).find((domain) => domain.name === name);

/**
 * Installs the default image with virt-install(1). The virt-install of RHEL 5 returns while the installer still runs in
 * the domain `Default`. So lab waits until this domain has ended.
 */
export const xmInstall: NonNullable<HypervisorDriver['install']> = (lab, from) => ({
  start: (slot) => installerStarted(slot, lab, from),
  ended: (slot) => installerEnded(slot, lab),
  finished: (slot) => installationFinished(slot, lab),
});

/** lab creates this file after a successful installation. */
const finishedFile = (image: Image) => `${image.path}.installed`;

async function readProgress(host: Reader, image: Image) {
  const [done, isWritten, installer] = await Promise.all([
    host.stat(finishedFile(image)),
    holdsData(host, image.path),
    installerOn(host),
  ]);
  return { done, isWritten, installer };
}

function installerStarted(slot: Slot, { image, network }: Lab, from: Extract<Install, { by: 'virtInstall' }>): Step {
  const { location, extraArgs } = from;
  return step({ ...slot, title: `Install ${image.path}` }, async ({ host }) => {
    const { done, isWritten, installer } = await readProgress(host, image);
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
    const install = $`virt-install --paravirt ${options} --nographics --noautoconsole ${source}`;
    return [{ ...install, makes: file, takes: usualSystemBytes }];
  });
}

function installerEnded(slot: Slot, { image }: Lab): Step {
  const settle = { timeoutMs: 7_200_000, hint: `watch it on dom0: xm console ${name}` };
  return awaited({ ...slot, title: 'Wait for the installer to end' }, settle, async ({ host }) => {
    const { done, isWritten, installer } = await readProgress(host, image);
    if (done) return undefined;
    if (installer) return `the installer runs (xm console ${name})`;
    return isWritten ? undefined : 'nothing was installed yet';
  });
}

function installationFinished(slot: Slot, { name: lab, image, adopt = [] }: Lab): Step {
  return step({ ...slot, title: 'See that the image can boot' }, async ({ host }) => {
    const [done, owner, { isWritten, installer }] = await Promise.all([
      markOn(host, finishedFile(image)),
      markOn(host, image.path),
      readProgress(host, image),
    ]);
    if (done === lab) return [];
    if (isWritten && owner !== lab && !adopt.includes(image.path))
      throw foreign(image.path, owner, alsoAdopted(adopt, image.path), 'use it as it is with image: {install: none}');
    // Throws if the image has no root file system.
    if (isWritten && !installer) await rootOffset(host, image.path);
    return [{ is: 'new', path: finishedFile(image), lab, write: (at) => [$`touch ${at}`] }];
  });
}
