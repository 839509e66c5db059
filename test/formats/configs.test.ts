import { describe, expect, test } from 'vitest';
import { canReloadCorosyncConf } from '../../src/drivers/clusters/pacemaker/cluster/corosync-conf.ts';
import { renderFenceVirtConf, parseFenceVirtSettings } from '../../src/drivers/fencing/fence-virtd/fence-virt-conf.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { scopeLabToHost } from '../../src/config/lab.ts';
import { parseQdiskLabel } from '../../src/drivers/clusters/cman/quorum-disk.ts';
import {
  parseSbdHeader,
  parseSbdSlots,
  renderSbdDefaults,
  buildSbdGuestFiles,
  getSbdTimeouts,
} from '../../src/drivers/clusters/pacemaker/cluster/quorum-disk.ts';
import { renderTestCorosyncConf } from '../drivers/clusters/pacemaker/corosync-conf-fixture.ts';
import { createResolver } from '../lab-resolver.ts';

const nodes = [
  { name: 'frederick', nodeId: 1, address: '192.168.200.11' },
  { name: 'molly', nodeId: 2, address: '192.168.200.12' },
  { name: 'third', nodeId: 3, address: 'fd00::3' },
];
const lolcats = {
  name: 'lolcats',
  guests: nodes.slice(0, 2),
  cluster: { token: 21000, perFurtherNode: 2500, wait_for_all: true },
};

describe('corosync.conf', () => {
  const expected = `totem {
    version: 2
    cluster_name: lolcats
    transport: knet
    crypto_cipher: aes256
    crypto_hash: sha256
    token: 21000
    token_coefficient: 2500
    interface {
        linknumber: 0
        knet_ping_interval: 1000
    }
}
nodelist {
    node {
        ring0_addr: 192.168.200.11
        name: frederick
        nodeid: 1
    }
    node {
        ring0_addr: 192.168.200.12
        name: molly
        nodeid: 2
    }
}
quorum {
    provider: corosync_votequorum
    two_node: 1
    wait_for_all: 1
}
logging {
    to_syslog: yes
    timestamp: on
}
lab {
    wrote: wait_for_all
}
`;

  test('is rendered for two nodes', () => expect(renderTestCorosyncConf(lolcats)).toBe(expected));

  test('for containers lets corosync start with small socket buffers', () => {
    expect(renderTestCorosyncConf({ ...lolcats, hasContainers: true })).toContain(
      'system {\n    allow_knet_handle_fallback: yes\n}',
    );
  });

  test('has two_node for exactly two nodes', () => {
    expect(renderTestCorosyncConf({ ...lolcats, guests: nodes })).not.toContain('two_node');
    expect(renderTestCorosyncConf({ ...lolcats, guests: nodes.slice(0, 1) })).not.toContain('two_node');
  });

  test('has the settings from lab.yaml, and auto_tie_breaker instead of two_node', () => {
    const settings = { wait_for_all: undefined, consensus: 30000, last_man_standing: true, auto_tie_breaker: true };
    const conf = renderTestCorosyncConf({ ...lolcats, cluster: { token: 21000, ...settings } });
    expect(conf).toContain('    consensus: 30000\n');
    expect(conf).toContain('votequorum\n    last_man_standing: 1\n    auto_tie_breaker: 1\n}');
  });

  test('shortens the ping interval for a short token, since a link needs two pings to come up', () => {
    const cluster = { ...lolcats.cluster, token: 3000 };
    expect(renderTestCorosyncConf({ ...lolcats, cluster })).toContain('knet_ping_interval: 750\n');
  });

  test('can be reloaded when a node is added, but not when a node’s address changes', () => {
    const desired = renderTestCorosyncConf({ ...lolcats, guests: nodes });
    expect(canReloadCorosyncConf(expected, desired)).toBe(true);
    expect(canReloadCorosyncConf(expected.replace('192.168.200.11', '192.168.200.13'), desired)).toBe(false);
    expect(canReloadCorosyncConf(expected.replace('21000', '1000'), desired)).toBe(false);
  });
});

describe('fence_virt.conf', () => {
  test('uses multicast on the bridge and covers only the lab’s guests', () => {
    const conf = renderFenceVirtConf(scopeLabToHost(parseLab('{hypervisor: kvm, guests: [molly]}', 'lab.yaml')));
    for (const line of [
      'listener = "multicast";',
      'interface = "lab-c0a84d00";',
      'family = "ipv4";',
      'uri = "qemu:///system";',
    ])
      expect(conf).toContain(line);
    expect(conf).toMatch(/groups \{\n {4}group \{\n {8}name = "lolcats";\n {8}ip = "127.0.0.1";\n/);
  });

  test('is parsed with fence_virtd’s defaults, ignoring groups and comments', () => {
    const found = parseFenceVirtSettings(
      'listeners { multicast { key_file="/k";#x\n' +
        ' # port = "1"\n' +
        ' interface = "virbr0" ; } }\n' +
        'groups { group { port="2"; } }',
    );
    expect(Object.fromEntries(found)).toMatchObject({ key_file: '/k', interface: 'virbr0', port: '1229' });
  });
});

describe('mkqdisk', () => {
  // Output from cman 3.0.12, with several names for one device.
  const output = `mkqdisk v3.0.12.1

/dev/block/252:48:
/dev/disk/by-path/pci-0000:00:0c.0-virtio-pci-virtio7:
/dev/vdd:
\tMagic:                eb7a62c2
\tLabel:                rhel64 rhcs-qdisk
\tCreated:              Fri Apr  1 15:21:06 2022
\tHost:                 rhel64-node01
\tKernel Sector Size:   512
\tRecorded Sector Size: 512

/dev/xvdb:
\tMagic:                eb7a62c2
\tLabel:                lolcats
`;
  test('output yields a disk’s label under any of its names', () => {
    const labels = ['/dev/block/252:48', '/dev/vdd', '/dev/xvdb', '/dev/xvdc'].map((name) =>
      parseQdiskLabel(name, output),
    );
    expect(labels).toEqual(['rhel64 rhcs-qdisk', 'rhel64 rhcs-qdisk', 'lolcats', undefined]);
  });
});

describe('sbd', () => {
  test('waits as long as corosync does, whose token grows with the number of guests', () => {
    const text = 'guests: {a: , b: , c: , d: }\ncluster: {tieBreaker: quorum-disk, token: 30000}';
    const emulated = createResolver(text, 'lab.yaml')({ hypervisor: 'kvm' });
    expect(JSON.stringify(buildSbdGuestFiles(emulated))).toContain('SBD_WATCHDOG_TIMEOUT=35\\n');
  });

  // Output from sbd 1.5.2 on a loop device.
  const dump = `==Dumping header on disk /dev/loop0
Header version     : 2.1
UUID               : ad166f89-2414-4e78-834f-511ad8883b04
Number of slots    : 255
Sector size        : 512
Timeout (watchdog) : 21
Timeout (allocate) : 2
Timeout (loop)     : 1
Timeout (msgwait)  : 42
==Header on disk /dev/loop0 is dumped
`;
  test('output yields the header and slots', () => {
    expect(parseSbdHeader(dump)).toEqual({ watchdog: 21, msgwait: 42 });
    expect(parseSbdHeader('==Dumping header on disk /dev/loop0\n')).toBeUndefined();
    expect(parseSbdSlots('0\tmolly\tclear\t\n1\tfrederick\treset\tmolly\n')).toEqual(['molly', 'frederick']);
    expect(parseSbdSlots('')).toEqual([]);
  });

  test.each([
    [21_000, 30],
    [30_001, 31],
    [1000, 30],
    [300_000, 300],
  ])('with a %i ms token has a watchdog timeout at least as long, and twice that as msgwait', (token, watchdog) =>
    expect(getSbdTimeouts(token)).toEqual({ watchdog, msgwait: 2 * watchdog }),
  );

  test('is configured with its disk and watchdog', () => {
    const lines = renderSbdDefaults('/dev/xvdb', getSbdTimeouts(21_000)).split('\n');
    for (const line of ['SBD_DEVICE="/dev/xvdb"', 'SBD_WATCHDOG_DEV=/dev/watchdog', 'SBD_WATCHDOG_TIMEOUT=30'])
      expect(lines).toContain(line);
    expect(lines.filter((line) => line !== '' && !/^(#.*|SBD_[A-Z_]+=\S*)$/.test(line))).toEqual([]);
  });
});
