import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  decodeClusterConf,
  type ClusterConfInput,
  renderClusterConf,
  renderNextClusterConf,
  parseClusterConf,
} from '../../src/formats/cluster-conf.ts';
import { InvalidInputError } from '../../src/model/errors.ts';
import { anyCharacter } from '../fuzz/any-character.ts';

const londesktop: ClusterConfInput = {
  name: 'londesktop',
  version: 1,
  nodes: [{ name: 'ayanami', id: 1 }],
  fenceXvmd: true,
};
const lolcats: ClusterConfInput = {
  name: 'lolcats',
  version: 41,
  nodes: [
    { name: 'molly', id: 2 },
    { name: 'frederick', id: 1 },
  ],
  token: 21000,
  twoNode: true,
  fencing: 'fence_xvm',
  services: { test: { autostart: false } },
};

/** The two files from the cookbook. */
const dom0Text = `<?xml version="1.0"?>
<cluster name="londesktop" config_version="1">
  <clusternodes>
    <clusternode name="ayanami" nodeid="1" votes="1"/>
  </clusternodes>
  <fence_xvmd/>
</cluster>
`;
const guestsText = `<?xml version="1.0"?>
<cluster name="lolcats" config_version="41">
  <cman expected_votes="1" two_node="1"/>
  <totem token="21000"/>
  <clusternodes>
    <clusternode name="frederick" nodeid="1" votes="1">
      <fence>
        <method name="1">
          <device domain="frederick" name="xvm"/>
        </method>
      </fence>
    </clusternode>
    <clusternode name="molly" nodeid="2" votes="1">
      <fence>
        <method name="1">
          <device domain="molly" name="xvm"/>
        </method>
      </fence>
    </clusternode>
  </clusternodes>
  <fencedevices>
    <fencedevice agent="fence_xvm" name="xvm"/>
  </fencedevices>
  <rm>
    <failoverdomains/>
    <resources/>
    <service name="test" autostart="0"/>
  </rm>
</cluster>
`;

describe('rendering', () => {
  test('produces dom0’s single-node cluster', () => expect(renderClusterConf(londesktop)).toBe(dom0Text));
  test('produces the guest cluster', () => expect(renderClusterConf(lolcats)).toBe(guestsText));

  test('puts a comment after the XML declaration', () => {
    const text = renderClusterConf({ ...londesktop, comment: 'Written by lab for lolcats; -' });
    expect(text).toBe(dom0Text.replace('?>\n', '?>\n<!-- Written by lab for lolcats; - -->\n'));
  });

  test('includes a quorum disk as the tie-breaker', () => {
    const { twoNode: _, ...rest } = lolcats;
    const text = renderClusterConf({ ...rest, quorumd: { label: 'quorum', votes: 1, interval: 1, tko: 10 } });
    expect(text).toContain('  <cman expected_votes="3" two_node="0"/>\n  <totem token="21000"/>\n');
    expect(text).toContain('  <quorumd label="quorum" votes="1" interval="1" tko="10"/>\n');
  });

  test('escapes special characters', () => {
    const text = renderClusterConf({ ...londesktop, name: `a<&>"'b` });
    expect(parseClusterConf(text, 'f').name).toBe(`a<&>"'b`);
  });

  test.each<Partial<ClusterConfInput>>([{ name: 'a\u0007b' }, { nodes: [{ name: '\uD800', id: 1 }] }])(
    'rejects %j',
    (change) => {
      expect(() => renderClusterConf({ ...londesktop, ...change })).toThrow(InvalidInputError);
    },
  );
});

describe('an invalid cluster.conf is rejected with the error location', () => {
  test.each([
    ['', 'f:1:1: malformed XML: Root element is missing or invalid'],
    ['<cluster>\n  <a></cluster>', 'f:2:6: malformed XML: Missing end tag for element a'],
    ['<cluster name="&a;"/>', "f:1:16: malformed XML: Named entity isn't defined: &a;"],
    ['\n<cib/>', 'f:2:1: the root element must be <cluster>, not <cib>'],
  ])('%j', (text, expectedError) => expect(() => parseClusterConf(text, 'f')).toThrow(expectedError));
});

test('name and version are read', () => {
  expect(parseClusterConf(guestsText, 'f')).toEqual({ name: 'lolcats', version: 41 });
  expect(() => parseClusterConf('<cluster config_version="x"/>', 'f')).toThrow(
    'f: <cluster> requires a name and a numeric config_version',
  );
});

describe('the next cluster.conf', () => {
  const { version: _, ...desired } = lolcats;
  const renderVersion = (version: number, change: Partial<ClusterConfInput> = {}) =>
    renderClusterConf({ ...lolcats, ...change, version });
  const other = { token: 30000 };
  const getVersion = (existing: readonly (string | undefined)[], initialVersion = 41) =>
    parseClusterConf(renderNextClusterConf(desired, existing, initialVersion), 'f').version;

  test.each<[string, (string | undefined)[], number]>([
    ['no existing files', [undefined, undefined], 41],
    ['empty files, as after a power loss', ['', '\0\0'], 41],
    ['identical on all nodes', [renderVersion(43), renderVersion(43)], 43],
    ['missing on one node', [renderVersion(43), undefined], 43],
    ['below the initial version', [renderVersion(5)], 5],
    ['outdated on one node', [renderVersion(42, other), renderVersion(43)], 43],
    ['the newest has different content', [renderVersion(43), renderVersion(44, other)], 45],
    ['different content, missing on one node', [renderVersion(60, other), undefined], 61],
    ['different content, below the initial version', [renderVersion(7, other)], 41],
  ])('has the expected config_version: %s', (_name, existing, version) => expect(getVersion(existing)).toBe(version));

  test.each([
    [
      'different files with the same config_version',
      [renderVersion(44), renderVersion(44, other)],
      'the same config_version (44)',
    ],
    ['a malformed file', ['<cluster', renderVersion(44)], 'malformed XML'],
    ['a comment before <?xml', [`<!-- ask Ann first -->\n${renderVersion(44)}`], 'cluster.conf:2:1: malformed XML'],
  ])('is refused: %s', (_name, existing, expectedMessage) =>
    expect(() => getVersion(existing)).toThrow(expectedMessage),
  );

  /** Typical manual additions to cluster.conf. */
  const additions: readonly (readonly [string, string])[] = [
    ['<cluster name', '<!-- ask Ann first -->\n<cluster name'],
    ['two_node="1"/>', 'two_node="1" port="5405"/>\n  <fence_daemon post_join_delay="20"/>'],
    ['<totem token="21000"/>', '<totem token="21000" consensus="25000"><interface ttl="2"/></totem>'],
    ['</fence>', '<method name="2"><device name="hand"/></method></fence>'],
    ['</fencedevices>', '<fencedevice agent="fence_manual" name="hand"/></fencedevices>'],
    ['<failoverdomains/>', '<failoverdomains><failoverdomain name="both"/></failoverdomains>'],
    ['<resources/>', '<resources><ip address="192.168.77.80" monitor_link="1"/></resources>'],
    ['</rm>', '<service name="web" recovery="relocate"><!-- the shop --><ip ref="192.168.77.80"/></service></rm>'],
  ];
  const edited = additions.reduce((text, [from, to]) => text.replace(from, to), guestsText);

  test('leaves a manually edited file unchanged if no change is needed', () => {
    expect(renderNextClusterConf(desired, [edited, undefined], 41)).toBe(edited);
  });

  test('keeps manual additions when lab.yaml changes', () => {
    const text = renderNextClusterConf({ ...desired, token: 23000 }, [edited, edited], 41);
    expect(text).toContain('config_version="42"');
    const reverted = text
      .replace('config_version="42"', 'config_version="41"')
      .replace('token="23000"', 'token="21000"');
    expect(reverted).toBe(edited);
  });

  test('lists the guests in lab.yaml as its nodes', () => {
    const { twoNode: _two, ...rest } = desired;
    const grown = renderNextClusterConf({ ...rest, nodes: [...desired.nodes, { name: 'felix', id: 3 }] }, [edited], 41);
    const listNodes = (text: string) => [...text.matchAll(/<clusternode name="(\w+)"/g)].map(([, name]) => name);
    expect(listNodes(grown)).toEqual(['frederick', 'molly', 'felix']);
    expect(grown).toContain('<cman port="5405"/>');
    const shrunk = renderNextClusterConf(desired, [grown], 41);
    expect(parseClusterConf(shrunk, 'f').version).toBe(43);
    expect(listNodes(shrunk)).toEqual(['frederick', 'molly']);
    expect(shrunk).toContain('service name="web"');
  });

  test('never has a lower config_version, and is final once it is on all nodes', async () => {
    const configArbitrary = fc.record({
      token: fc.integer({ min: 1000, max: 1002 }),
      version: fc.integer({ min: 1, max: 50 }),
    });
    const distinct = fc.uniqueArray(configArbitrary, {
      minLength: 1,
      maxLength: 4,
      selector: ({ version }) => version,
    });
    await fc.assert(
      fc.property(distinct, fc.integer({ min: 1, max: 60 }), (existing, initialVersion) => {
        const texts = existing.map(({ token, version }) => renderVersion(version, { token }));
        const input = { ...desired, token: 1000 };
        const text = renderNextClusterConf(input, texts, initialVersion);
        const { version } = parseClusterConf(text, 'f');
        expect(version).toBeGreaterThanOrEqual(Math.max(...existing.map((config) => config.version)));
        expect(renderNextClusterConf(input, [text, ...texts], initialVersion)).toBe(text);
        expect(existing.filter((config) => config.version === version && config.token !== 1000)).toEqual([]);
      }),
    );
  });
});

test('arbitrary text throws only InvalidInputError', async () => {
  const mutatedText = fc
    .tuple(
      fc.constantFrom(dom0Text, guestsText),
      fc.nat(),
      fc.nat({ max: 9 }),
      fc.string({ unit: fc.constantFrom(...Array.from('<>/="& a1-!?[]\n\0')) }),
    )
    .map(([text, offset, length, inserted]) => {
      const start = offset % (text.length + 1);
      return text.slice(0, start) + inserted + text.slice(start + length);
    });
  const anyText = fc.oneof(
    mutatedText,
    fc.string({ unit: anyCharacter }),
    fc.string({ unit: fc.constantFrom(...Array.from('<cluster/>="&; ![]-?\n')) }),
  );
  await fc.assert(
    fc.property(anyText, (text) => {
      try {
        parseClusterConf(text, 'f');
      } catch (error) {
        expect(error).toBeInstanceOf(InvalidInputError);
      }
    }),
    { numRuns: 500 },
  );
});

test.each([300, 9000])('a file nested %i levels deep is rejected, as it is by libxml2', (levels) => {
  const deep = `<cluster name="a" config_version="1">${'<a>'.repeat(levels)}${'</a>'.repeat(levels)}</cluster>`;
  expect(() => parseClusterConf(deep, 'f')).toThrow('malformed XML: elements are nested too deeply');
});

describe('lab does not claim a user’s element just because it has the usual name', () => {
  const desired = {
    name: 'c',
    version: 2,
    nodes: ['a', 'b', 'c'].map((name, n) => ({ name, id: n + 1 })),
    fencing: 'fence_xvm',
  } as const;
  const method = '<method name="1"><device name="xvm" port="a"/></method>';
  const nodes = `<clusternodes><clusternode name="a" votes="2"><fence>${method}</fence></clusternode></clusternodes>`;
  const device = '<fencedevice name="xvm" agent="fence_virsh"/>';
  const service = '<service name="test" autostart="1"><ip address="10.0.0.9"/></service>';
  const userConfig = `<cluster>${nodes}<fencedevices>${device}</fencedevices><rm>${service}</rm></cluster>`;
  const merge = (text: string) => renderClusterConf({ ...desired, services: { test: { autostart: false } } }, text);

  test.each([
    ['a method', `${method}<method name="2"><device domain="a" name="xvm2"/></method>`],
    ['a fence device', `${device}<fencedevice agent="fence_xvm" name="xvm2"/>`],
    ['a service', service],
    ['a node’s votes', 'name="a" votes="2"'],
  ])('%s', (_, text) => expect(merge(userConfig)).toContain(text));

  test('and still recognises its own elements', () => expect(merge(merge(userConfig))).toBe(merge(userConfig)));
});

test('a cluster.conf that is not UTF-8 is refused instead of being rewritten with other characters', () => {
  expect(() => decodeClusterConf(Buffer.from('<cluster>\n<!-- caf\xe9 -->', 'latin1'), 'f')).toThrow(
    'f:2:9: invalid UTF-8',
  );
  expect(decodeClusterConf(Buffer.alloc(512), 'f')).toBe('');
});
