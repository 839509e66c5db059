import { XmlEditor } from '../../../formats/xml-editor.ts';
import { children, descend } from '../../../formats/xml.ts';

/** Whether QEMU runs this domain with KVM. */
export const usesKvm = (xml: string | undefined): xml is string => /<domain [^>]*type=["']kvm["']/.test(xml ?? '');

/** The same domain XML with QEMU's emulation in place of KVM. All other lines stay as they are. */
export function emulate(domain: string): string {
  const xml = new XmlEditor(domain, 'domain', 'domain XML');
  const { root } = xml;
  xml.set(root, { type: 'qemu' });
  // QEMU translates code again if its address changes, so a program starts six times slower without `norandmaps`.
  // On a busy machine the emulated timer is late, and without `no_timer_check` the kernel would panic
  // ("IO-APIC + timer doesn't work").
  const cmdline = descend(root, 'os', 'cmdline');
  if (cmdline) xml.set(cmdline, {}, `${cmdline.text.trim()} norandmaps no_timer_check`);
  // Limits the memory for translated code. Without a limit, QEMU uses up to 1 GiB more for each guest.
  xml.put(xml.put(xml.put(root, 'features'), 'tcg'), 'tb-cache', { unit: 'MiB' }, '256');
  // Under emulation, guests compute wrong results with some newer CPU models, for example Haswell.
  const cpu = xml.put(root, 'cpu', { mode: 'custom', match: 'exact', check: undefined, migratable: undefined });
  for (const child of children(cpu)) if (child.name !== 'topology' && child.name !== 'numa') xml.remove(child);
  xml.put(cpu, 'model', { fallback: 'forbid' }, 'Westmere');
  // Whenever a guest starts, libvirt 9 reads 380 properties of the CPU from QEMU, one at a time. libvirt skips this if
  // QEMU seems to lack the capability cpu-unavailable-features. A guest then starts in 0.4 s instead of 1 s.
  const capabilities = xml.put(root, 'qemu:capabilities', {
    'xmlns:qemu': 'http://libvirt.org/schemas/domain/qemu/1.0',
  });
  xml.put(capabilities, 'qemu:del', { capability: 'cpu-unavailable-features' });
  return xml.toString();
}
