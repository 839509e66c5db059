import {
  ensureInstallationRecorded,
  waitForInstaller,
  ensureInstallerStarted,
} from '../src/drivers/hypervisors/xen-xm/install.ts';
import { listLabImages, type LabOnHost } from '../src/config/lab.ts';
import { $ } from '../src/model/change.ts';
import { chapter } from '../src/steps/chapter.ts';
import { ensureImageInstalled } from '../src/steps/images/install-image.ts';
import { getDrivers, getGuestImageSpec } from '../src/drivers/index.ts';
import { ensureBaseDomainFile, getBaseDomainFilePath } from './hosts/base-domain-file.ts';

/** Installs the OS images that guests are cloned from: the base image and any per-guest images. */
export const baseImageChapter = chapter('3', 'Base image', ({ on, inParallel }, lab: LabOnHost) => {
  const host = on(lab.host.name);
  const { bridge, mac } = lab.network;

  inParallel(listLabImages(lab), (image) => {
    const { install, path, uuid, suffix } = image;

    if (install.by === 'virtInstall') {
      // "Install the default image."
      // "virt-install"
      // These options correspond to the cookbook's answers to the interactive prompts.
      const extraArgs = install.extraArgs.length > 0 ? ['--extra-args', install.extraArgs.join(' ')] : [];
      const virtInstall = $`virt-install --paravirt --name Default --ram 256 --file ${path} --uuid ${uuid}
        --bridge ${bridge} --mac ${mac} --nographics --noautoconsole --location ${install.location} ${extraArgs}`;
      host.step('install', ensureInstallerStarted(lab, virtInstall));
      host.step('install-ended', waitForInstaller(lab));
      host.step('install-finished', ensureInstallationRecorded(lab));
    } else if (lab.guestCapabilities.hasDisks) {
      // Otherwise, build the OS with mmdebstrap(1) or copy a prebuilt image, including the cluster packages.
      // Containers skip this step because the sandbox provides their root filesystems.
      const domainFile = getBaseDomainFilePath(lab.firstHost, image);
      const { sparseOptions } = getDrivers(lab).hypervisor;
      const options = { owner: lab, image, domainFile, sparseOptions, ...getGuestImageSpec(lab, image) };
      host.step(`install${suffix}`, ensureImageInstalled(`Install the OS in ${path}`, options));
    }

    // virt-install writes /etc/xen/Default. For other installation methods, generate an equivalent file.
    host.step(`domain-file${suffix}`, ensureBaseDomainFile(lab, image));
  });
});
