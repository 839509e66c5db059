/**
 * A file whose presence shows that a package is installed, followed by the package's names in other distributions.
 * An entry is empty if there is no such file or package.
 */
type PackageMapping = readonly [file: string, fedora: string, openSUSE: string, archLinux: string];

/** A package, identified by its Debian name. Driver-specific packages carry their own mapping. */
export type PackageSpec = string | { readonly name: string; readonly otherDistros: PackageMapping };

export const getDebianPackageName = (spec: PackageSpec): string => (typeof spec === 'string' ? spec : spec.name);

/**
 * Mappings keyed by Debian package name. Only the Debian names have been tested; the others come from each
 * distribution's package list.
 */
export const packageNameMappings: Readonly<Record<string, PackageMapping>> = {
  acl: ['/usr/bin/setfacl', 'acl', 'acl', 'acl'],
  attr: ['/usr/bin/setfattr', 'attr', 'attr', 'attr'],
  curl: ['/usr/bin/curl', 'curl', 'curl', 'curl'],
  'debian-archive-keyring': [
    '/usr/share/keyrings/debian-archive-keyring.gpg',
    'debian-keyring',
    '',
    'debian-archive-keyring',
  ],
  e2fsprogs: ['/usr/sbin/mke2fs', 'e2fsprogs', 'e2fsprogs', 'e2fsprogs'],
  iproute2: ['/usr/sbin/ip', 'iproute', 'iproute2', 'iproute2'],
  'iputils-ping': ['/usr/bin/ping', 'iputils', 'iputils', 'iputils'],
  'libvirt-clients': ['/usr/bin/virsh', 'libvirt-client', 'libvirt-client', 'libvirt'],
  'libvirt-daemon-system': ['/usr/sbin/libvirtd', 'libvirt-daemon-kvm', 'libvirt-daemon-qemu', 'libvirt'],
  mmdebstrap: ['/usr/bin/mmdebstrap', 'mmdebstrap', '', ''],
  netbase: ['/etc/hosts', 'setup', 'netcfg', 'filesystem'],
  'openssh-client': ['/usr/bin/ssh', 'openssh-clients', 'openssh-clients', 'openssh'],
  'pacemaker-cli-utils': ['/usr/sbin/crm_mon', 'pacemaker-cli', 'pacemaker-cli', ''],
  'perl-base': ['/usr/bin/perl', 'perl-interpreter', 'perl-base', 'perl'],
  procps: ['/usr/bin/pgrep', 'procps-ng', 'procps', 'procps-ng'],
  python3: ['/usr/bin/python3', 'python3', 'python3', 'python'],
  'qemu-system-x86': ['/usr/bin/qemu-system-x86_64', 'qemu-kvm', 'qemu-x86', 'qemu-base'],
  'qemu-utils': ['/usr/bin/qemu-img', 'qemu-img', 'qemu-tools', 'qemu-img'],
  skopeo: ['/usr/bin/skopeo', 'skopeo', 'skopeo', 'skopeo'],
  slirp4netns: ['/usr/bin/slirp4netns', 'slirp4netns', 'slirp4netns', 'slirp4netns'],
  uidmap: ['/usr/bin/newuidmap', 'shadow-utils', 'shadow', 'shadow'],
  umoci: ['/usr/bin/umoci', '', 'umoci', 'umoci'],
};
