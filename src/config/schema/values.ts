import * as z from 'zod';
import { quoteForMessage } from '../message-format.ts';
import { describeReservedRange, isIpv4Address, isMulticastAddress, parseSubnet, formatSubnet } from '../addresses.ts';
import { MiB, parseSize, SIZE_PATTERN, SIZE_EXPECTED_MESSAGE, formatBinarySize } from '../sizes.ts';
import { advise, verbatim } from '../../model/hint.ts';

/*
 * Schemas for the scalar values in lab.yaml. These end up in filenames, commands and config files on a host, so
 * each schema accepts only safe characters. A schema's error message describes the expected value.
 */

const GiB = 1024 ** 3;
const TiB = 1024 ** 4;

/** @param mayBeNumeric - false if a later check rejects digits even in quotes */
function patternSchema(pattern: RegExp, expected: string, mayBeNumeric = true): z.ZodString {
  // `name: 2027` has all that the message asks for, but YAML reads it as a number.
  const needsQuotes = (input: unknown) => mayBeNumeric && typeof input === 'number' && pattern.test(String(input));
  return z
    .string({ error: ({ input }) => (needsQuotes(input) ? `${expected}, in quotes` : expected) })
    .regex(pattern, { error: expected, abort: true });
}

function integerSchema(min: number, max: number, unit = ''): z.ZodInt {
  const error = `an integer from ${min} to ${max}${unit}`;
  return z.int({ error, abort: true }).min(min, { error }).max(max, { error });
}

/** A size such as 10G. Both limits and the result are in bytes. */
function sizeSchema(min: number, max: number) {
  return patternSchema(SIZE_PATTERN, SIZE_EXPECTED_MESSAGE)
    .transform((input) => parseSize(input) ?? Number.POSITIVE_INFINITY)
    .refine((bytes) => bytes >= min && bytes <= max, {
      error: `a size from ${formatBinarySize(min)} to ${formatBinarySize(max)}`,
      abort: true,
    });
}

export const imageSizeSchema = sizeSchema(GiB, 16 * TiB);
export const diskSizeSchema = sizeSchema(MiB, 16 * TiB);
/** A guest's memory size, converted to MiB. */
export const memorySizeSchema = sizeSchema(128 * MiB, TiB)
  .refine((bytes) => bytes % MiB === 0, { error: 'a multiple of 1M, such as 512M' })
  .transform((bytes) => bytes / MiB);

/** mkfs.gfs2(8) allows 32 characters. cman allows fewer (cman/validate.ts). */
export const clusterNameSchema = patternSchema(
  /^[A-Za-z0-9_-]{1,32}$/,
  'a name of 1 to 32 letters, digits, underscores or hyphens',
);

const LABEL = '[A-Za-z0-9](?:[A-Za-z0-9_-]*[A-Za-z0-9])?';

/** A node name, such as molly, 4-db_1 or molly.example.com. fence_xvm truncates names to 63 characters. */
export const hostnameSchema = patternSchema(
  new RegExp(`^(?=.{1,63}$)${LABEL}(?:\\.${LABEL})*$`),
  'a hostname such as molly or molly.example.com ' +
    '(up to 63 letters, digits, underscores, hyphens or dots, starting and ending with a letter or digit)',
  false,
).refine((name) => !/^[\d.]+$|^[\da-f]{8}(-?[\da-f]{4}){4}[\da-f]{8}$/i.test(name), {
  error: 'a name that virsh, xl and ssh cannot mistake for a number, IP address or UUID',
  abort: true,
});

/** rgmanager allows more characters, but these are safe everywhere. */
export const serviceNameSchema = patternSchema(
  /^[A-Za-z][A-Za-z0-9_-]{0,62}$/,
  'a name of up to 63 letters, digits, underscores or hyphens',
);

/** A key in `cluster.accept`. */
export const riskNameSchema = patternSchema(
  /^[A-Za-z][\w-]{0,62}(\/[\w-]{1,63})?$/,
  'a violation, such as lost-writes or partition/lost-writes',
);

/** A Pacemaker resource ID. */
export const resourceIdSchema = patternSchema(/^[A-Za-z_][\w.-]{0,254}$/, 'a resource ID, such as db-clone');

/** A systemd unit name (systemd.unit(5)). systemctl would parse a leading `-` as an option. */
export const unitNameSchema = patternSchema(/^[A-Za-z0-9][\w:.@-]{0,254}$/, 'a systemd unit name, such as etcd');

/** Names that guests cannot use, because they refer to the host or clash with files in /etc/xen. */
const RESERVED = ['dom0', 'domain-0', 'host', 'local', 'localhost', 'default', 'auto', 'scripts'];

export const guestNameSchema = hostnameSchema.refine((name) => !RESERVED.includes(name.toLowerCase()), {
  error: `a name that is not reserved (reserved names: ${RESERVED.join(', ')})`,
});

/** These names become part of filenames, so slashes and spaces are not allowed. */
export const diskOrNetworkNameSchema = patternSchema(
  /^[a-z](?:[a-z0-9-]{0,61}[a-z0-9])?$/,
  'a name of up to 63 lower-case letters, digits or hyphens',
);

/** A disk's device name in the guests. xvda and vda are excluded because they are the root disk. */
export const diskTargetSchema = patternSchema(
  /^x?vd[b-z]$/,
  'a device name from xvdb to xvdz for Xen, or from vdb to vdz for KVM (xvda and vda are reserved for the root disk)',
);

/** An absolute path. The character set is restricted because Xen disk specs have no quoting. */
const PATH = String.raw`(?:/(?!\.{1,2}(?:/|$))[A-Za-z0-9._-]{1,255}){1,16}`;
const PATH_EXPECTED =
  'an absolute path (using only letters, digits, dots, underscores and hyphens, with no "." or ".." components)';
/** Rules out the in-memory filesystems, whose files do not survive a reboot. */
const PERSISTENT = '(?!/(?:dev|proc|run|sys)(?:/|$))';
const PERSISTENT_EXPECTED = 'outside /dev, /proc, /run and /sys';
export const persistentPathSchema = patternSchema(
  new RegExp(`^${PERSISTENT}${PATH}$`),
  `${PATH_EXPECTED} ${PERSISTENT_EXPECTED}`,
);

/** The destination of a copy, such as `app@.service`, `ifcfg-eth0:1` or `conf.d/`. It never goes into a disk spec. */
export const copyDestinationSchema = patternSchema(
  new RegExp(String.raw`^${PERSISTENT}(?:/(?!\.{1,2}(?:/|$))[A-Za-z0-9._@:+-]{1,255}){1,16}/?$`),
  'an absolute path (using only letters, digits and the characters ._-@:+, with no empty, "." or ".." components) ' +
    PERSISTENT_EXPECTED,
);

export const blockDeviceSchema = patternSchema(
  new RegExp(`^/dev${PATH}$`),
  'a host block device, such as /dev/vg0/molly',
);

const URL = 'https?://[A-Za-z0-9][!-~]{0,2000}';
/** A package mirror or proxy. The URL appears in argv and in the plan, so it must not contain a password. */
export const packageServerUrlSchema = patternSchema(
  /^https?:\/\/[A-Za-z0-9][A-Za-z0-9.:/_~-]{0,2000}$/,
  'an HTTP or HTTPS URL without a password, such as http://10.0.0.1:3142',
);
export const pathOrUrlSchema = patternSchema(
  new RegExp(`^(?:${URL}|${PATH})$`),
  `an HTTP or HTTPS URL, or ${PATH_EXPECTED}`,
);

const OCI_EXPECTED =
  'an image reference starting with ' +
  'docker://, oci-archive:, docker-archive:, oci:, containers-storage: or docker-daemon:';
const IMAGE_NAME = String.raw`(?:\[[0-9a-f:]+\]|\w)[\w.:/-]{0,500}(?:@sha256:[0-9a-f]{64})?`;
const IMAGE_FILE = String.raw`[^\p{C}:]{1,1000}(?::[\w.:/@-]{1,500})?`;
/**
 * An image reference (containers-transports(5)). The [DRIVER@ROOT:OPTIONS] part of containers-storage is not
 * accepted, because its options can execute a program.
 */
export const ociReferenceSchema = z
  .string({ error: OCI_EXPECTED })
  .refine((name) => !/^docker:\/\/[^/]*@(?!sha256:)/.test(name), {
    error: 'the image reference must not contain credentials; do not store secrets in lab.yaml',
    params: { verbatim: true, hint: advise('to authenticate, run: ', verbatim('skopeo login REGISTRY')) },
    abort: true,
  })
  .regex(
    new RegExp(
      `^(?:(?:docker://|containers-storage:|docker-daemon:)${IMAGE_NAME}` +
        `|(?:oci|oci-archive|docker-archive):${IMAGE_FILE})$`,
      'u',
    ),
    { error: OCI_EXPECTED },
  );

export const sha256Schema = patternSchema(/^[0-9a-fA-F]{64}$/, 'a SHA-256 checksum (64 hex digits)').transform(
  (digits) => digits.toLowerCase(),
);

/** A Debian package name (deb-control(5)) or the path of a package file. */
export const packageOrFileSchema = patternSchema(
  /^(?:[a-z0-9][a-z0-9+.-]+|[^\p{C}]{1,1000}\.deb)$/u,
  'a package name, or a local file such as foo_2.0_all.deb',
);

export const localFileSchema = patternSchema(/^[^\p{C}]{1,1000}$/u, 'a path to a local file');

export const localDirectorySchema = patternSchema(/^[^\p{C}]{1,1000}$/u, 'a path to a local directory');

const MODE_EXPECTED = 'a file mode such as 0644';
/** Permission bits, in octal, with or without a prefix. yaml-source.ts keeps their spelling. */
export const fileModeSchema = z
  .union([z.string(), z.number()], { error: MODE_EXPECTED })
  .transform(String)
  .pipe(patternSchema(/^(0o)?0*[4-7][0-7]{2}$/, MODE_EXPECTED))
  .transform((digits) => Number.parseInt(digits.slice(-3), 8));

/** A command is passed as one argument, which Linux limits to 128 KiB (MAX_ARG_STRLEN in execve(2)). */
const MAX_COMMAND_LENGTH = 32_768;
export const shellCommandSchema = patternSchema(
  /^\s*[^\s\0][^\0]*$/,
  'a shell command, such as "systemctl enable --now nginx"',
).max(MAX_COMMAND_LENGTH, {
  error: `a command of up to ${MAX_COMMAND_LENGTH} characters; copy a longer script with setup.files`,
});

/** An argument for the installer's kernel command line (virt-install --extra-args). */
export const kernelArgumentSchema = patternSchema(/^[!-~]{1,1000}$/, 'printable characters without spaces');

/** A username, hostname or ~/.ssh/config alias. ssh would parse a leading `-` as an option. */
const SSH_NAME = String.raw`(?!-)[^\s\p{C}:/@[\]]+`;
const LOGIN = String.raw`((?:${SSH_NAME}@)?(?:${SSH_NAME}|\[[0-9a-fA-F:]+\]))(?::(\d{1,5}))?`;
/** Matches `ssh://[user@]host[:port]`. The groups are the destination and the port. */
export const sshUrlPattern = new RegExp(`^ssh://${LOGIN}/?$`, 'u');
/** Matches the libvirt URIs `qemu:///system` and `qemu+ssh://[user@]host[:port]/system`, with the same groups. */
export const libvirtUrlPattern = new RegExp(String.raw`^qemu(?:\+ssh://${LOGIN}|://)/system$`, 'u');
const REAL_HOSTS = 'local, sandbox, ssh://[user@]host[:port], qemu:///system, qemu+ssh://[user@]host[:port]/system';
/** Describes the values that `--host` accepts. */
export const HOST_OPTION_VALUES_TEXT = `${REAL_HOSTS} or simulated:DIR`;
const HOST_EXPECTED = `one of ${REAL_HOSTS} (simulated:DIR is accepted only by the --host option)`;
/**
 * The value of `host` in lab.yaml. Simulated hosts are excluded: they write to their directory even in a dry run,
 * and lab.yaml may come from an untrusted source.
 */
export const hostLocationSchema = patternSchema(
  new RegExp(`^(?:local|sandbox)$|${sshUrlPattern.source}|${libvirtUrlPattern.source}`, 'u'),
  HOST_EXPECTED,
);

export const hostUriSchema = patternSchema(
  new RegExp(`^local$|${sshUrlPattern.source}|${libvirtUrlPattern.source}`, 'u'),
  'a connection URI: qemu+ssh://[user@]host[:port]/system, qemu:///system, ssh://[user@]host[:port] or local',
);

export const fenceAgentPathSchema = patternSchema(
  /^([^\p{C}]{0,900}\/)?fence_[a-z0-9_]{1,50}$/u,
  'a path to a fence agent whose filename starts with fence_',
);

/** Linux allows 15 characters. */
export const bridgeNameSchema = patternSchema(
  /^[A-Za-z0-9][A-Za-z0-9._-]{0,14}$/,
  'a bridge name (up to 15 letters, digits, dots, underscores or hyphens, starting with a letter or digit)',
);

const buildIpv4Schema = (isValid: (input: string) => boolean, error: string) =>
  z.string({ error }).refine(isValid, { error }).meta({ format: 'ipv4' });

export const ipv4AddressSchema = buildIpv4Schema(isIpv4Address, 'an IPv4 address such as 192.168.77.11');
export const multicastAddressSchema = buildIpv4Schema(
  isMulticastAddress,
  'an IPv4 multicast address (224.0.0.0 to 239.255.255.255)',
);

const SUBNET_EXPECTED = 'an IPv4 subnet such as 192.168.77.0/24, with a prefix length from 8 to 30';
export const subnetSchema = z.string({ error: SUBNET_EXPECTED }).transform((input, context) => {
  const parsed = parseSubnet(input);
  if (parsed && formatSubnet(parsed) === input) return parsed;
  const reserved = describeReservedRange(input.split('/')[0] ?? '');
  if (reserved === undefined) {
    const hint = parsed && `did you mean ${formatSubnet(parsed)}?`;
    context.addIssue({ code: 'custom', message: SUBNET_EXPECTED, params: { hint } });
  } else {
    const message = `${quoteForMessage(input)} is in a range that is reserved for ${reserved}`;
    const hint = 'choose a private subnet, such as 192.168.77.0/24';
    context.addIssue({ code: 'custom', message, params: { verbatim: true, hint } });
  }
  // eslint-disable-next-line @typescript-eslint/no-unsafe-never -- z.NEVER marks a failed transform.
  return z.NEVER;
});

/** A unicast MAC address: the lowest bit of the first byte is 0. */
export const macSchema = patternSchema(
  /^[0-9a-fA-F][02468aceACE](?::[0-9a-fA-F]{2}){5}$/,
  'a unicast MAC address such as "00:16:3e:00:cf:fd" (the second digit must be even)',
).transform((input) => input.toLowerCase());

export const uuidSchema = patternSchema(
  /^[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$/,
  'a UUID such as 8d1a8210-69de-4c55-8cf8-deb2356fc7b2',
).transform((input) => input.toLowerCase());

export const portSchema = integerSchema(1, 65535);
/** corosync refuses to start with a larger ID, because its knet transport stores IDs in 16 bits. */
export const nodeIdSchema = integerSchema(1, 65_535);
/** config_version in cluster.conf(5): a positive integer. */
export const configVersionSchema = integerSchema(1, 1_000_000);
export const vcpusSchema = integerSchema(1, 32);
/** With a timeout below one second, guests on a busy host would fence each other. */
export const tokenTimeoutSchema = integerSchema(1000, 300_000, ' milliseconds');

/** The name of a lab whose lab.yaml sets none, as in the cookbook. */
export const DEFAULT_LAB_NAME = 'lolcats';
