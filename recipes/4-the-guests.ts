import type { Chapter, Node, Step } from '../src/model/step.ts';
import { type Guest, hostOfDisks, isDevice, type Lab, onHost } from '../src/lab/lab.ts';
import { domainFile } from '../src/steps/domain-file.ts';
import { clonedDisk } from '../src/steps/images.ts';
import { systemOnDevice } from '../src/steps/system-on-device.ts';
import { driversFor } from '../src/drivers/index.ts';
import { defaultDomainFile } from './3-the-default-image.ts';
import { placesOn } from '../src/steps/step.ts';

/** Clones a disk for each guest and writes its domain file. The cookbook: "You *MUST* change the uuid, name, disk, and vif lines at a minimum." */
export function theGuests(lab: Lab, after: readonly Node[]): Chapter {
  const toolstack = driversFor(lab).hypervisor;
  const unique = toolstack.unique(onHost(lab), after);
  const ready = [unique, ...after];
  const perGuest = lab.guests.flatMap((guest) => {
    const place = placesOn('4', hostOfDisks(lab, guest));
    const placed = place(`clone-${guest.name}`, `Clone the image for ${guest.name}`, ready);
    const clone = isDevice(guest.disk)
      ? systemOnDevice(placed, { from: guest.image.path, device: guest.disk, uuid: guest.uuid })
      : clonedDisk(placed, lab, guest, toolstack.copy);
    // The domain file comes after the disk. So if only the domain file exists, lab knows that the guest has lost its disk.
    return [clone, editedDomainFile(lab, guest, [clone])];
  });
  return { id: '4', title: 'The guests', nodes: [unique, ...perGuest] };
}

/** Writes a guest's domain file on its host: a copy of the default domain file, which has the same path on each host, with the values of the guest. */
export function editedDomainFile(lab: Lab, guest: Guest, after: readonly Node[]): Step {
  const { hypervisor } = driversFor(lab);
  const placed = placesOn('4', guest.host)(`domain-file-${guest.name}`, `Edit ${guest.domainFile}`, after);
  const edit = (text: string, file: string) => hypervisor.editDomain(text, lab, guest, file);
  return domainFile(placed, lab, guest, defaultDomainFile(lab.firstHost, guest.image), edit);
}
