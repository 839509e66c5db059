import { cloneXmlElement, XmlEditor } from '../../../formats/xml-editor.ts';
import { type Element, getChildElements, findElement } from '../../../formats/xml.ts';

const emulationKernelArgs = 'norandmaps no_timer_check';
const hiddenCapability = 'cpu-unavailable-features';
/** The <metadata> element that holds a custom CPU model while the domain is emulated. */
const savedCpuName = 'lab-kvm:cpu';

/** Whether QEMU runs this domain with KVM. */
export const isKvmDomainXml = (xml: string): boolean => /<domain [^>]*type=["']kvm["']/.test(xml);

/**
 * Whether this XML comes from `convertDomainToEmulation`, rather than from a user who wants emulation. It is
 * recognised by its tuning, because domains written by lab 1.2 have no other marker.
 */
export const isFallbackDomainXml = (xml: string): boolean =>
  !isKvmDomainXml(xml) && xml.includes('>Westmere</model>') && xml.includes(hiddenCapability);

/** Lists the elements that describe a CPU's model. Its topology is the same under both accelerators. */
const listModelElements = (cpu: Element | undefined) =>
  getChildElements(cpu).filter(({ name }) => name !== 'topology' && name !== 'numa');

/** Replaces the CPU model in `to` with the one in `from`, or clears it if `from` is undefined. */
function copyCpuModel(xml: XmlEditor, from: Element | undefined, to: Element): void {
  for (const name of ['mode', 'match', 'check', 'migratable']) xml.set(to, { [name]: from?.attributes[name] });
  for (const child of listModelElements(to)) xml.remove(child);
  for (const child of listModelElements(from)) xml.add(to, cloneXmlElement(child));
  if (to.children.every(({ type }) => type === 'text')) to.children = [];
}

/** Removes an element, along with any ancestors that this leaves empty. */
function pruneElement(xml: XmlEditor, element: Element | undefined): void {
  if (!element) return;
  const parent = element.parent as Element;
  xml.remove(element);
  if (getChildElements(parent).length === 0) pruneElement(xml, parent);
}

/** Rewrites domain XML to use QEMU's emulation instead of KVM. Unrelated lines are left unchanged. */
export function convertDomainToEmulation(domain: string): string {
  const xml = new XmlEditor(domain, 'domain', 'domain XML');
  const { root } = xml;
  xml.set(root, { type: 'qemu' });
  // QEMU retranslates code whenever its address changes, so programs start six times slower without `norandmaps`.
  // The emulated timer lags on a busy machine, so the kernel would panic without `no_timer_check` ("IO-APIC + timer
  // doesn't work").
  const cmdline = findElement(root, 'os', 'cmdline');
  if (cmdline) xml.set(cmdline, {}, `${cmdline.text.trim()} ${emulationKernelArgs}`);
  // Cap the translation cache, which otherwise uses up to 1 GiB per guest.
  xml.put(xml.put(xml.put(root, 'features'), 'tcg'), 'tb-cache', { unit: 'MiB' }, '256');
  const cpu = xml.put(root, 'cpu');
  const { mode, migratable } = cpu.attributes;
  if (mode !== 'host-passthrough' || migratable === 'off' || listModelElements(cpu).length > 0) {
    const saved = xml.put(xml.put(root, 'metadata'), savedCpuName, { 'xmlns:lab-kvm': 'urn:cluster-lab:kvm' });
    copyCpuModel(xml, cpu, saved);
  }
  // Under emulation, guests compute wrong results with some newer CPU models, for example Haswell.
  xml.set(cpu, { mode: 'custom', match: 'exact', check: undefined, migratable: undefined });
  for (const child of listModelElements(cpu)) xml.remove(child);
  xml.put(cpu, 'model', { fallback: 'forbid' }, 'Westmere');
  // On every guest start, libvirt 9 reads 380 CPU properties from QEMU one at a time. Hiding the
  // cpu-unavailable-features capability skips this and cuts the start time from 1 s to 0.4 s.
  const capabilities = xml.put(root, 'qemu:capabilities', {
    'xmlns:qemu': 'http://libvirt.org/schemas/domain/qemu/1.0',
  });
  xml.put(capabilities, 'qemu:del', { capability: hiddenCapability });
  return xml.toString();
}

/** Reverses `convertDomainToEmulation`. */
export function convertDomainToKvm(domain: string): string {
  const xml = new XmlEditor(domain, 'domain', 'domain XML');
  const { root } = xml;
  xml.set(root, { type: 'kvm' });
  const cmdline = findElement(root, 'os', 'cmdline');
  if (cmdline) xml.set(cmdline, {}, cmdline.text.replace(` ${emulationKernelArgs}`, '').trim());
  pruneElement(xml, findElement(root, 'features', 'tcg'));
  const cpu = xml.put(root, 'cpu');
  const saved = findElement(root, 'metadata', savedCpuName);
  copyCpuModel(xml, saved, cpu);
  if (!saved) xml.set(cpu, { mode: 'host-passthrough' });
  pruneElement(xml, saved);
  const overrides = getChildElements(findElement(root, 'qemu:capabilities'), 'qemu:del');
  pruneElement(
    xml,
    overrides.find(({ attributes }) => attributes.capability === hiddenCapability),
  );
  return xml.toString();
}
