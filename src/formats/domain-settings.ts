import { getStrings, type XenValues } from './domain-copy.ts';
import { type Element, findElement, getChildElements, XmlText } from './xml.ts';

/*
 * Flattens a domain definition into the settings that may be exclusive. These lists name what domains can share, so
 * a setting that lab has never heard of is examined by default (xl.cfg(5), libvirt.org/formatdomain.html).
 */

/** One value of a definition. */
export interface DomainSetting {
  /** Where the value is: `vif.script` in a Xen config, `tpm/backend/source/@path` in XML. */
  readonly key: string;
  /** The last part of the key, or the option that the value follows in a list of arguments. */
  readonly name: string;
  readonly value: string;
  /** What its surroundings say about ports: the domain listens on them, or they are not the host's. */
  readonly ports?: 'listening' | 'elsewhere';
  /** Whether any number of domains can have this value. */
  readonly isShareable: boolean;
}

/** A key is examined once for each value below it, so an absurdly long one would take quadratic time. */
const truncateKey = (key: string) => key.slice(-100);

const matchAny = (...patterns: readonly string[]) => new RegExp(patterns.join('|'));

const shareableXenKeys = matchAny(
  // Programs, and files that are only read.
  '^(kernel|ramdisk|bootloader|firmware|bios|bios_path_override|device_tree|cdrom|loader|xauthority)$',
  '^(acpi_firmware|smbios_firmware|pvshim_path|stubdomain_(kernel|ramdisk)|device_model(_override)?)$',
  // Paths and names inside the guest.
  '^(root|extra|cmdline|bootloader_args|bootargs|bootentry|(pvshim|stubdomain)_(cmdline|extra))$',
  '^(pool|cpupool|description|(init_)?seclabel)$',
  // clone-conflicts.ts reads these.
  '^(ip|pci|usbdev|dtdev|vscsi)$',
);

/** The parts of a value that can be shared. A key alone stands for its positional parts. */
const shareableXenParts = matchAny(
  String.raw`\.(bridge|gatewaydev|backend|xauthority)$|^(channel\.name|p9\.tag)$`,
  // clone-conflicts.ts reads these.
  String.raw`^(disk|disk\.target|vif\.ip)$`,
);

/** An element's key also covers its attributes and children. */
const shareableXmlKeys = matchAny(
  // Notes, and the data of other applications.
  '^(title|description|metadata)$',
  // Programs, and files that are only read.
  '^(emulator|bootloader|bootloader_args|os/(kernel|initrd|cmdline|dtb|shim|acpi|loader|init[a-z]*))$',
  '/(script|downscript|rom|binary|backingStore|mirror|@template|@xauth)$',
  '^(sysinfo/entry/@file|smartcard/database|disk/source/(config|identity|knownHosts))$',
  // The host's services, and devices that serve many domains.
  '^(rng|audio/(@runtimeDir|input|output)|launchSecurity|blkiotune|resource|interface/backend/@(tap|vhost))$',
  '(^|/)(reservations|secret|encryption|auth|seclabel|@rendernode)$',
  // The host's networks.
  '^interface/(source/@(bridge|network|portgroup|portid)|filterref/@filter|virtualport/parameters/@profileid)$',
  // Addresses and names inside the guest.
  '^(disk|filesystem|serial|console|parallel|channel|controller)/target$|^[^/]+/alias$',
  // clone-conflicts.ts reads these.
  '^(hostdev/source|interface/source/@port|disk/(source/dataStore/)?source/host)$',
);

/** Options and parameters of QEMU that name a program or a file to read (qemu(1)). */
const shareableOptions = /^(L|bios|kernel|initrd|dtb|append|acpitable|option-rom|fw_cfg|romfile|script|downscript)$/;

/** @param text - comma-separated parameters, such as `tcp::4555,server=on` or `mode=connect,service=4555` */
function parsePortRole(text: string): DomainSetting['ports'] {
  if (/,\s*server(=(on|true))?(,|$)/.test(text)) return 'listening';
  // A client's port is the server's, `autoport` gets a free one, and USB and virtio-serial ports are the guest's.
  const isElsewhere = /^socket,|(^|,)(mode=connect|autoport=yes|type=(usb|virtio-serial))(,|$)/.test(text);
  return isElsewhere ? 'elsewhere' : undefined;
}

/** Splits a value such as `socket,path=/run/web.sock,server=on`, which QEMU also accepts as JSON. */
function splitSetting({ key, name, value: whole, isShareable }: DomainSetting): readonly DomainSetting[] {
  const text = whole.startsWith('{') ? whole.replaceAll(/" ?: ?\{?/g, '=').replaceAll(/[{}"]/g, '') : whole;
  const isReadOnly = /(^|,)\s?(read-?only(=(on|true))?|media=cdrom)(,|$)/.test(text);
  const common = { ports: parsePortRole(text), isShareable: isShareable || isReadOnly || shareableOptions.test(name) };
  return text.split(',').map((part) => {
    const [, parameter, value = ''] = /^([\w.-]+)\s*=(.*)$/s.exec(part.trim()) ?? [];
    // The key or option `serial` takes a character device, not a serial number.
    if (parameter === undefined) return { ...common, key, name: name.replace('serial', 'chardev'), value: part.trim() };
    const isPartShareable = common.isShareable || shareableOptions.test(parameter);
    return {
      ...common,
      key: `${key}.${parameter}`,
      name: parameter,
      value: value.trim(),
      isShareable: isPartShareable,
    };
  });
}

/** Returns the option that a command-line argument belongs to: `vnc` for the argument after `-vnc`. */
const parseOptionName = (previous = '') => /^--?([\w-]{1,100})$/.exec(previous)?.[1];

/** Lists the literal values of a Xen config. */
export function listXenSettings(values: XenValues): readonly DomainSetting[] {
  const settings = [...values.keys()].flatMap((fullKey) =>
    getStrings(values, fullKey).flatMap((value, n, items) => {
      const key = truncateKey(fullKey);
      const name = parseOptionName(items[n - 1]) ?? key;
      return splitSetting({ key, name, value, isShareable: shareableXenKeys.test(key) });
    }),
  );
  return settings.map((part) => (shareableXenParts.test(part.key) ? { ...part, isShareable: true } : part));
}

/** Whether the guest cannot write to this disk or filesystem. */
export const isReadOnlyDevice = (device: Element): boolean =>
  device.attributes.device === 'cdrom' || findElement(device, 'readonly') !== undefined;

/** Lists the attributes and text of a `<domain>`. Keys start below `<domain>` or, for a device, below `<devices>`. */
export function listXmlSettings(parent: Element, prefix = '', isParentShareable = false): readonly DomainSetting[] {
  return getChildElements(parent).flatMap((element, n, siblings) => {
    if (prefix === '' && element.name === 'devices') return listXmlSettings(element);
    const key = truncateKey(prefix + element.name);
    const { readonly, mode, value } = element.attributes;
    // A `<loader readonly='no'>` holds UEFI variables, and even an `<rng>` may listen on a socket.
    const isShareable =
      (isParentShareable || isReadOnlyDevice(element) || shareableXmlKeys.test(key)) &&
      !(readonly === 'no' || mode === 'bind');
    // `<qemu:arg value='-vnc'/><qemu:arg value=':5'/>`
    if (element.name.endsWith(':arg') && value !== undefined)
      return splitSetting({ key, name: parseOptionName(siblings[n - 1]?.attributes.value) ?? '', value, isShareable });
    return [...listOwnSettings(element, key, isShareable), ...listXmlSettings(element, `${key}/`, isShareable)];
  });
}

function listOwnSettings(element: Element, key: string, isShareable: boolean): readonly DomainSetting[] {
  const attributes = Object.entries(element.attributes).filter(([name]) => !name.startsWith('xmlns'));
  const ports = parsePortRole(attributes.map((pair) => pair.join('=')).join(','));
  // A `name` attribute may say what the value is: `<entry name='serial'>1</entry>`, `<property name='wwn' value='1'/>`.
  const valueName = element.attributes.name ?? element.name;
  const names = new Map(Object.entries({ name: element.name, value: valueName }));
  const fields = attributes.map(([name, value]) => ({ key: `${key}/@${name}`, name: names.get(name) ?? name, value }));
  const text = element.children.flatMap((child) => (child instanceof XmlText ? child.text : [])).join('');
  return [...fields, { key, name: valueName, value: text.trim() }].map((field) => ({
    ...field,
    ports,
    isShareable: isShareable || (field.key !== key && shareableXmlKeys.test(field.key)),
  }));
}
