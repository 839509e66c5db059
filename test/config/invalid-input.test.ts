import { describe, expect, it } from 'vitest';
import { InvalidInputError } from '../../src/model/errors.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { createResolver } from '../lab-resolver.ts';

/** Returns parseLab's error message, one line per error or hint. */
function getErrorLines(text: string): string[] {
  try {
    parseLab(text, 'lab.yaml');
  } catch (error) {
    if (error instanceof InvalidInputError) return error.message.split('\n');
    throw error;
  }
  return [];
}

const guests = 'guests: {molly: }\n';
const NAMES =
  'a hostname such as molly or molly.example.com ' +
  '(up to 63 letters, digits, underscores, hyphens or dots, starting and ending with a letter or digit)';
const KEYS =
  'name, host, hosts, directory, hypervisor, toolstack, system, guests, setup, mounts, mirror, ' +
  'proxy, image, disks, network, networks, fencing, cluster, storage, clients, dom0Cluster, annotate';
const HOSTNAME_HINT = '  hostnames are case-insensitive, and underscores in guest names become hyphens';
const GUESTS =
  '1 to 32 guests, given as a count, a list of names such as [molly, rei], or a mapping such as {molly: ' +
  '{memory: 1G}, rei: {}}';
const SIZES = 'a size with a binary unit (K, M, G or T), such as 512M or 10G';
const PATHS =
  'an absolute path (using only letters, digits, dots, underscores and hyphens, ' +
  'with no "." or ".." components) outside /dev, /proc, /run and /sys';

describe('a file that is not a lab config', () => {
  it.each([
    ['\n- molly\n', `lab.yaml:2:1: found a list, expected a mapping (valid keys: ${KEYS})`],
    ['molly', `lab.yaml:1:1: found "molly", expected a mapping (valid keys: ${KEYS})`],
    [`${guests}---\n${guests}`, 'lab.yaml:2:1: multiple YAML documents (separated by ---) are not supported'],
    [`${guests}guests: {}`, 'lab.yaml:2:1: duplicate key "guests"'],
    ['guests:\n  a: {memory: 1G, memory: 2G}', 'lab.yaml:2:19: duplicate key "memory"'],
    [
      'guests: [',
      'lab.yaml:1:10: invalid YAML: Flow sequence in block collection must be sufficiently indented and end with a ]',
    ],
    ['guests: *g', 'lab.yaml:1:9: invalid alias: the anchor "g" is not defined before this value'],
    ['guests: !!binary aGk=', 'lab.yaml:1:9: invalid YAML: Unresolved tag: tag:yaml.org,2002:binary'],
    [
      'guests: {__proto__: {}, molly: }',
      'lab.yaml:1:10: invalid key: a key cannot be a list, a mapping, an alias or __proto__',
    ],
    ['guests:\n  ? [a]\n  : {}', 'lab.yaml:2:5: invalid key: a key cannot be a list, a mapping, an alias or __proto__'],
  ])('%j', (text, message) => expect(getErrorLines(text)).toEqual([message]));

  it('is too deeply nested or too long', () => {
    expect(getErrorLines('{'.repeat(30_000))).toEqual(['lab.yaml:1:33: the YAML is nested more than 32 levels deep']);
    expect(getErrorLines('a'.repeat(300_000))).toEqual(['lab.yaml: is larger than 256 KiB, the limit for lab.yaml']);
  });
  it('expands exponentially through aliases', () => {
    const bomb = Array.from({ length: 9 }, (_, n) => `a${n + 1}: &a${n + 1} [${`*a${n},`.repeat(9)}]`);
    const message = getErrorLines(['a0: &a0 [x]', ...bomb].join('\n'));
    expect(message).toEqual([
      expect.stringMatching(/^lab\.yaml:\d+:\d+: invalid alias: the aliases expand to too much data$/),
    ]);
  });
  it('contains itself', () => {
    expect(getErrorLines('guests: &g {a: *g}')).toEqual([
      'lab.yaml:1:16: invalid alias: the anchor "g" is not defined before this value',
    ]);
  });
});

describe('an invalid value', () => {
  it.each([
    ['guests: {}', [`lab.yaml:1:9: guests: found an empty mapping, expected ${GUESTS}`]],
    [guestsYaml(33), [`lab.yaml:1:9: guests: found a mapping with 33 keys, expected ${GUESTS}`]],
    ['guests:\n', [`lab.yaml:1:1: guests: found nothing, expected ${GUESTS}`]],
    ['guests: []', [`lab.yaml:1:9: guests: found an empty list, expected ${GUESTS}`]],
    ...['0', '-1', '2.5', '257', '1e99', '.nan'].map((count): [string, string[]] => [
      `guests: ${count}`,
      [`lab.yaml:1:9: guests: found the number ${count}, expected ${GUESTS}`],
    ]),
    ['guests: "3"', [`lab.yaml:1:9: guests: found "3", expected ${GUESTS}`]],
    ['guests: [a, b, a]', ['lab.yaml:1:16: guests.2: guest "a" is listed more than once']],
    ['guests: [a, b/c]', [`lab.yaml:1:13: guests.1: found "b/c", expected ${NAMES}`]],
    ['guests: [1]', [`lab.yaml:1:10: guests.0: found the number 1, expected ${NAMES}`]],
    ['guests: [a, {b: {}}]', [`lab.yaml:1:13: guests.1: found a mapping with 1 key, expected ${NAMES}`]],
    ['guests: [a, A]', ['lab.yaml:1:13: guests.A: hostname a is already used by a', HOSTNAME_HINT]],
    [
      'guests: {molly: {memroy: 1G}}',
      [
        'lab.yaml:1:18: guests.molly.memroy: unknown key; ' +
          'valid keys: memory, vcpus, address, uuid, nodeId, cluster, disk, disks, host, setup, image',
        '  did you mean "memory"?',
      ],
    ],
    [`${guests}Cluster: {}`, [`lab.yaml:2:1: Cluster: unknown key; valid keys: ${KEYS}`, '  did you mean "cluster"?']],
    [`${guests}sausage: 1`, [`lab.yaml:2:1: sausage: unknown key; valid keys: ${KEYS}`]],
    [
      `${guests}cluster:\n  stack: pacmaker`,
      [
        'lab.yaml:3:10: cluster.stack: found "pacmaker", expected "pacemaker", "cman" or "none"',
        '  did you mean "pacemaker"?',
      ],
    ],
    [
      `${guests}toolstack: xe`,
      ['lab.yaml:2:12: toolstack: found "xe", expected "xl", "xm" or "libvirt"', '  did you mean "xl"?'],
    ],
    [
      `${guests}name: a-name-with-one-letter-too-much-x`,
      [
        'lab.yaml:2:7: name: found "a-name-with-one-letter-too-much-x", expected a name of 1 to 32 letters, ' +
          'digits, underscores or hyphens',
      ],
    ],
    [
      `${guests}name: 42`,
      [
        'lab.yaml:2:7: name: found the number 42, ' +
          'expected a name of 1 to 32 letters, digits, underscores or hyphens, in quotes',
      ],
    ],
    [
      `${guests}name: "a\\eb"`,
      ['lab.yaml:2:7: name: found "a\\u{1b}b", expected a name of 1 to 32 letters, digits, underscores or hyphens'],
    ],
    [
      `${guests}host: ssh://-oProxyCommand=x`,
      [
        'lab.yaml:2:7: host: found "ssh://-oProxyCommand=x", expected one of local, sandbox, ' +
          'ssh://[user@]host[:port], ' +
          'qemu:///system, qemu+ssh://[user@]host[:port]/system (simulated:DIR is accepted only by the --host option)',
      ],
    ],
    [
      `${guests}image: {path: /dev/vg0/default}`,
      [`lab.yaml:2:15: image.path: found "/dev/vg0/default", expected ${PATHS}`],
    ],
    [`${guests}annotate: yes`, ['lab.yaml:2:11: annotate: found "yes", expected true or false']],
    [`%YAML 1.1\n---\n${guests}annotate: yes`, ['lab.yaml:4:11: annotate: found "yes", expected true or false']],
    [
      `${guests}image: {path: /guests/../etc/shadow}`,
      [`lab.yaml:2:15: image.path: found "/guests/../etc/shadow", expected ${PATHS}`],
    ],
    [`${guests}image: {path: "/a,b"}`, [`lab.yaml:2:15: image.path: found "/a,b", expected ${PATHS}`]],
    [`${guests}image: {path: /guests/}`, [`lab.yaml:2:15: image.path: found "/guests/", expected ${PATHS}`]],
    [`${guests}fencing: {key: key}`, [`lab.yaml:2:16: fencing.key: found "key", expected ${PATHS}`]],
    [`${guests}image: {size: 9M}`, ['lab.yaml:2:15: image.size: found "9M", expected a size from 1G to 16T']],
    [
      `${guests}image: {install: {debain: bookworm}}`,
      [
        'lab.yaml:2:9: image.install.debian: found nothing, expected "bookworm" or "trixie"',
        'lab.yaml:2:19: image.install.debain: unknown key; valid keys: debian',
        '  did you mean "debian"?',
      ],
    ],
    [
      `${guests}image: {install: {debian: bokworm}}`,
      [
        'lab.yaml:2:27: image.install.debian: found "bokworm", expected "bookworm" or "trixie"',
        '  did you mean "bookworm"?',
      ],
    ],
    [
      'guests: {a: {image: {install: none}}}',
      [
        'lab.yaml:1:31: guests.a.image.install: ' +
          'a per-guest image supports only the "debian" and "copy" install methods',
      ],
    ],
    [
      'guests: {a: {image: trixie}}',
      ['lab.yaml:1:21: guests.a.image: found "trixie", expected a mapping (valid keys: install, oci)'],
    ],
    [
      `${guests}image: {install: {virtInstall: {location: /x}}}`,
      [
        'lab.yaml:2:19: image.install.virtInstall: requires the xm toolstack, but this lab uses xl',
        '  use the "debian" or "copy" install method, or set toolstack to "xm"',
      ],
    ],
    [
      `${guests}image: {install: {}}`,
      ['lab.yaml:2:9: image.install.debian: found nothing, expected "bookworm" or "trixie"'],
    ],
    [
      `${guests}image: {install: {debian: bookworm, copy: /x}}`,
      ['lab.yaml:2:37: image.install.copy: unknown key; valid keys: debian'],
    ],
    [
      `${guests}image: {install: {copy: /x}}`,
      ['lab.yaml:2:9: image.install.sha256: found nothing, expected a SHA-256 checksum (64 hex digits)'],
    ],
    [
      `${guests}image: {install: {debian: bookworm, sha256: ${'a'.repeat(64)}}}`,
      ['lab.yaml:2:37: image.install.sha256: unknown key; valid keys: debian'],
    ],
    [
      `${guests}image: {install: maybe}`,
      [
        'lab.yaml:2:18: image.install: found "maybe", ' +
          'expected "none", or a mapping with one of the keys "debian", "copy" or "virtInstall"',
      ],
    ],
    [
      `${guests}disks: {a: {size: 1023K, target: xvdd}}`,
      ['lab.yaml:2:19: disks.a.size: found "1023K", expected a size from 1M to 16T'],
    ],
    [
      `${guests}disks: {a: {size: 1G, target: xvda}}`,
      [
        'lab.yaml:2:31: disks.a.target: found "xvda", ' +
          'expected a device name from xvdb to xvdz for Xen, or from vdb to vdz for KVM ' +
          '(xvda and vda are reserved for the root disk)',
      ],
    ],
    [
      `${guests}network: {subnet: 192.168.77.9/24}`,
      [
        'lab.yaml:2:19: network.subnet: found "192.168.77.9/24", ' +
          'expected an IPv4 subnet such as 192.168.77.0/24, with a prefix length from 8 to 30',
        '  did you mean 192.168.77.0/24?',
      ],
    ],
    [
      `${guests}network: {subnet: 127.0.0.0/8}`,
      [
        'lab.yaml:2:19: network.subnet: "127.0.0.0/8" is in a range that is reserved for loopback addresses',
        '  choose a private subnet, such as 192.168.77.0/24',
      ],
    ],
    [
      `${guests}network: {mac: 01:16:3e:00:00:00}`,
      [
        'lab.yaml:2:16: network.mac: found "01:16:3e:00:00:00", ' +
          'expected a unicast MAC address such as "00:16:3e:00:cf:fd" (the second digit must be even)',
      ],
    ],
    [
      `${guests}network: {bridge: ../xenbr0}`,
      [
        'lab.yaml:2:19: network.bridge: found "../xenbr0", ' +
          'expected a bridge name (up to 15 letters, digits, dots, underscores or hyphens, ' +
          'starting with a letter or digit)',
      ],
    ],
    [
      `${guests}fencing: {address: 192.168.1.1}`,
      [
        'lab.yaml:2:20: fencing.address: found "192.168.1.1", ' +
          'expected an IPv4 multicast address (224.0.0.0 to 239.255.255.255)',
      ],
    ],
    [
      `${guests}fencing: {port: 65536}`,
      ['lab.yaml:2:17: fencing.port: found the number 65536, expected an integer from 1 to 65535'],
    ],
    [
      `${guests}cluster: {waitForAll: true}`,
      [
        'lab.yaml:2:11: cluster.waitForAll: unknown key; valid keys: stack, token, tieBreaker, consensus, ' +
          'wait_for_all, last_man_standing, auto_tie_breaker, resources, bootstrap, rejoin, health, units, accept, ' +
          'expectations, configVersion, services',
        '  did you mean "wait_for_all"?',
      ],
    ],
    [
      `${guests}cluster: {token: 999}`,
      ['lab.yaml:2:18: cluster.token: found the number 999, expected an integer from 1000 to 300000 milliseconds'],
    ],
    [
      `${guests}setup: {packages: [Foo], files: [{form: a, to: /etc/a}]}`,
      [
        'lab.yaml:2:20: setup.packages.0: found "Foo", ' +
          'expected a package name, or a local file such as foo_2.0_all.deb',
        'lab.yaml:2:26: setup.files.0.from: found nothing, expected a path to a local file',
        'lab.yaml:2:35: setup.files.0.form: unknown key; valid keys: from, to, mode',
      ],
    ],
    [
      `${guests}setup: {files: [{from: a, to: /etc/a, mode: 9}]}`,
      ['lab.yaml:2:45: setup.files.0.mode: found the number 9, expected a file mode such as 0644'],
    ],
  ])('%j', (text, message) => expect(getErrorLines(text)).toEqual(message));

  it.each(['0', '-1', '1e99', '10', '512'])('the numeric size %s', (size) => {
    expect(getErrorLines(`guests: {a: {memory: ${size}}}`)).toEqual([
      `lab.yaml:1:22: guests.a.memory: found the number ${size}, expected ${SIZES}`,
    ]);
  });
  it.each(['10GG', '-1G', '1e9G', '1.5G', 'G', ''])('a size of "%s"', (size) => {
    expect(getErrorLines(`guests: {a: {memory: "${size}"}}`)).toEqual([
      `lab.yaml:1:22: guests.a.memory: found "${size}", expected ${SIZES}`,
    ]);
  });
  it.each(['0G', '127M', '2T', '99999999999999999T'])('a memory size of %s', (size) => {
    expect(getErrorLines(`guests: {a: {memory: ${size}}}`)).toEqual([
      `lab.yaml:1:22: guests.a.memory: found "${size}", expected a size from 128M to 1T`,
    ]);
  });
  it('a memory size that is not a whole number of MiB', () => {
    expect(getErrorLines('guests: {a: {memory: 131073K}}')).toEqual([
      'lab.yaml:1:22: guests.a.memory: found "131073K", expected a multiple of 1M, such as 512M',
    ]);
  });
  it.each(['192.168.77', '192.168.077.11', '0xc0.1.1.1', '3232255243', '::1', ' 192.168.77.11'])(
    'the address "%s"',
    (address) => {
      expect(getErrorLines(`guests: {a: {address: "${address}"}}`)).toEqual([
        `lab.yaml:1:23: guests.a.address: found "${address}", expected an IPv4 address such as 192.168.77.11`,
      ]);
    },
  );
  it.each(['$(reboot)', '../../etc/passwd', '-rf', '_a', 'a-', '', '🐱', 'a.', 'a..b', 'a-.b', 'a'.repeat(64)])(
    'the guest "%s"',
    (name) => {
      const displayed = name.length > 60 ? `${name.slice(0, 60)}…` : name;
      expect(getErrorLines(`guests:\n  "${name}": {}`)).toEqual([
        `lab.yaml:2:3: guests: found the name "${displayed}", expected ${NAMES}`,
      ]);
    },
  );
  it('two guest names that differ only in case', () => {
    expect(getErrorLines('guests:\n  molly:\n  Molly:\n')).toEqual([
      'lab.yaml:3:3: guests.Molly: hostname molly is already used by molly',
      HOSTNAME_HINT,
    ]);
  });
  it('a multi-line guest name', () => {
    expect(getErrorLines('guests:\n  "a\\nb": {}')).toEqual([
      `lab.yaml:2:3: guests: found the name "a\\u{a}b", expected ${NAMES}`,
    ]);
  });
  it.each(['dom0', 'Domain-0', 'local', 'localhost', 'Default', 'auto'])(
    'a guest name that is already taken: %s',
    (name) => {
      expect(getErrorLines(`guests: {${name}: }`)).toEqual([
        `lab.yaml:1:10: guests: found the name "${name}", ` +
          'expected a name that is not reserved ' +
          '(reserved names: dom0, domain-0, host, local, localhost, default, auto, scripts)',
      ]);
    },
  );
});

const guestsYaml = (count: number) => `guests: {${Array.from({ length: count }, (_, n) => `g${n}: `).join()}}\n`;

describe('conflicting values', () => {
  it.each([
    [
      'guests: {a: {address: 192.168.77.1}}\nnetwork: {address: 192.168.77.1}',
      'lab.yaml:1:23: guests.a.address: 192.168.77.1 is already used by the host',
    ],
    [
      'guests:\n  a: {address: 192.168.77.12}\n  b: {address: 192.168.77.12}',
      'lab.yaml:3:16: guests.b.address: 192.168.77.12 is already used by a',
    ],
    ...['192.168.77.0', '192.168.77.255', '192.168.78.1'].map((address) => [
      `guests: {a: {address: ${address}}}`,
      `lab.yaml:1:23: guests.a.address: found "${address}", expected a usable address in 192.168.77.0/24`,
    ]),
    [
      'guests: {a: , b: }\nnetwork: {subnet: 10.0.0.0/30}',
      'lab.yaml:2:19: network.subnet: 10.0.0.0/30 has addresses for only 1 guest, but the lab has 2',
    ],
    [
      'guests: {a: }\ndisks: {x: {size: 1M, target: xvdb}, y: {size: 1M, target: xvdb}}',
      'lab.yaml:2:60: disks.y.target: xvdb is already used by disk "x"',
    ],
    [
      'guests: {a: }\ndisks:\n  data: {}',
      'lab.yaml:3:3: disks.data.size: found nothing, expected a size such as 10G (required unless "device" is set)',
    ],
  ])('%j', (text, message) => expect(getErrorLines(text)).toEqual([message]));

  it('MAC addresses that would overflow the vendor range', () => {
    expect(getErrorLines('guests: {a: , b: }\nnetwork: {mac: "00:16:3e:ff:ff:fe"}')).toEqual([
      'lab.yaml:2:16: network.mac: too few MAC addresses remain after 00:16:3e:ff:ff:fe for 2 guests; ' +
        'choose a lower address',
    ]);
    expect(getErrorLines('guests: {a: }\nnetwork: {mac: "00:16:3e:ff:ff:fe"}')).toEqual([]);
  });
  it.each([
    [
      'guests: {molly: }\nimage: {path: /guests/molly.img}',
      'guests.molly: /guests/molly.img is already used by the base image',
    ],
    [
      'guests: {a: }\nimage: {path: /guests/shared.dsk}',
      'disks.shared (default): /guests/shared.dsk is already used by the base image',
    ],
    ['guests: {a: }\nfencing: {key: /etc/xen/a}', "fencing.key: /etc/xen/a is already used by a's domain config file"],
  ])('two uses of the same file: %j', (text, message) => {
    expect(getErrorLines(text)).toEqual([expect.stringContaining(message)]);
  });
  it.each([
    ['toolstack: xm\ncluster: {stack: pacemaker}', '2:12: toolstack: the xm toolstack uses fence_xvmd', 'pacemaker'],
    ['cluster: {stack: cman}', '2:18: cluster.stack: the xl toolstack uses fence-daemon', 'cman'],
  ])('a toolstack and cluster stack from different eras: %j', (text, expected, stack) => {
    expect(getErrorLines(guests + text)).toEqual([
      `lab.yaml:${expected} for fencing, which does not support cluster stack "${stack}"`,
      '  supported combinations of toolstack and cluster stack: xl with "pacemaker", xl with "none", xm with "cman"',
    ]);
  });
  const xmLab = `${guests}toolstack: xm\nimage: {install: none}\n`;
  it.each([
    [
      'guests: {a: {image: {install: {debian: trixie}}}}\n' +
        'toolstack: xm\n' +
        'image: {install: none}\n' +
        'cluster: {stack: cman}',
      'guests.a.image.install: a cman cluster cannot use a Debian image',
    ],
    [
      `${guests}toolstack: xm\ncluster: {stack: cman}\nimage: {install: {debian: bookworm}}`,
      'image.install: a cman cluster cannot use a Debian image',
    ],
    [
      `${guests}cluster: {services: {a: {}}}`,
      'lab.yaml:2:11: cluster.services: can be set only if cluster.stack is "cman"',
    ],
    [
      `${xmLab}cluster: {stack: cman}\ndisks: {shared: {size: 100M}}`,
      'disks.shared.size: found "100M", expected at least 150M, to fit one GFS2 journal per guest',
    ],
    [
      `${xmLab}cluster: {stack: cman}\ndisks: {a-name-that-is-long: {size: 10G}}\nstorage: {disk: a-name-that-is-long}`,
      'disks: found a-name-that-is-long, expected a name of at most 16 characters (a GFS2 limit)',
    ],
    [`${guests}storage: {disk: nosuch}`, 'storage.disk: unknown disk "nosuch"; available disks: quorum, shared'],
    [
      'guests: {a: , b: , c: }\ndisks: {shared: {size: 50M}}',
      'disks.shared.size: found "50M", expected at least 60M, to fit one GFS2 journal per guest',
    ],
    [`${guests}dom0Cluster: none`, 'lab.yaml:2:1: dom0Cluster: can be set only if cluster.stack is "cman"'],
    [`${xmLab}cluster: {stack: cman}\ndom0Cluster: {name: lolcats}`, "must differ from the guest cluster's name"],
    [`${xmLab}cluster: {stack: cman}\ndom0Cluster: {node: molly}`, "must be the dom0's hostname, not a guest's"],
    [
      `${guests}cluster: {stack: none}\nstorage: {}`,
      'storage: GFS2 requires a cluster stack, but cluster.stack is "none"',
    ],
    ['guests: {a: {nodeId: 2}, b: {nodeId: 2}}', 'guests.b.nodeId: 2 is already used by a'],
    [
      'guests: {a: {uuid: 8d1a8210-69de-4c55-8cf8-deb2356fc7b2}, b: {uuid: 8D1A8210-69de-4c55-8cf8-deb2356fc7b2}}',
      'guests.b.uuid: 8d1a8210-69de-4c55-8cf8-deb2356fc7b2 is already used by a',
    ],
  ])('%j', (text, expected) => {
    expect(getErrorLines(text)[0]).toContain(expected);
  });

  it('leads from a misspelt key of another cluster stack to a valid file', () => {
    expect(getErrorLines(`${guests}hostCluster: none`)[1]).toBe('  did you mean "dom0Cluster"?');
    expect(getErrorLines(`${guests}dom0Cluster: none`)[1]).toBe(
      '  to keep the stack "pacemaker", remove "dom0Cluster"',
    );
    expect(getErrorLines(guests)).toEqual([]);
  });

  const cman = `${xmLab}cluster: {stack: cman}\n`;
  it.each([
    ['consensus', `${xmLab}cluster: {stack: cman, consensus: 30000}`],
    ['fencing.agent', `${cman}fencing: {agent: ./fence_mine}`],
    ['fencing.options', `${cman}fencing: {options: {timeout: 60}}`],
    ['fencing.port', `${cman}fencing: {port: 1230}`],
    ['setup.packages', `${cman}setup: {packages: [strace]}`],
    ['guests.molly.setup.packages', cman.replace('molly: ', 'molly: {setup: {packages: [foo_2.0_all.deb]}}')],
    ['internet', `${cman}hypervisor: xen\nnetwork: {internet: true}`],
    ['internet', `${guests}hypervisor: xen\nnetworks: {lan: {internet: true}}`],
  ])('%s is rejected where the driver would ignore it: %j', (key, text) => {
    expect(getErrorLines(text)[0]).toContain(key);
  });
});

describe('multiple errors', () => {
  it('are reported together, in file order', () => {
    const positions = getErrorLines('nme: x\nguests:\n  dom0: {}\n  b: {memory: 1, vcpus: 0}\nannotate: 3').flatMap(
      (line) => /^\S+/.exec(line) ?? [],
    );
    expect(positions).toEqual(['lab.yaml:1:1:', 'lab.yaml:3:3:', 'lab.yaml:4:15:', 'lab.yaml:4:25:', 'lab.yaml:5:11:']);
  });
  it('are capped at fifty', () => {
    const lines = getErrorLines(`${guests}${Array.from({ length: 60 }, (_, n) => `x${n}: 1\n`).join('')}`);
    expect(lines).toHaveLength(51);
    expect(lines.at(-1)).toBe('lab.yaml: and 10 more');
  });
});

it('columns count from 1 after a byte order mark and CRLF', () => {
  expect(getErrorLines('\uFEFFguests: {a: }\r\nannotate: 3\r\n')).toEqual([
    'lab.yaml:2:11: annotate: found the number 3, expected true or false',
  ]);
  expect(getErrorLines('\uFEFFnom: 1\r\nguests: {a: }')[0]).toMatch(/^lab\.yaml:1:1: /);
});

it('a new guest cannot reuse the address of a guest that is being removed', () => {
  const existing = new Map([['old', { nodeId: 1, address: '10.0.0.2', mac: '00:16:3e:00:cf:fe', cluster: true }]]);
  const resolveLab = createResolver('guests: 5\nnetwork: {subnet: 10.0.0.0/29}', 'lab.yaml');
  expect(() => resolveLab({ existing })).toThrow(
    '2:19: network.subnet: not enough free addresses, because some are still assigned',
  );
});

it('cman has at most 16 nodes', () => {
  expect(getErrorLines('guests: 17\ntoolstack: xm\nimage: {install: none}\ncluster: {stack: cman}')).toEqual([
    'lab.yaml:1:1: guests: cman supports at most 16 nodes, but this lab has 17',
  ]);
});
