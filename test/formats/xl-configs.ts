import * as fc from 'fast-check';

/* Generates untidy xl config files, from the grammar in xl.cfg(5) and xl-disk-configuration(5). */

const oneOf = (...texts: readonly string[]) => fc.constantFrom(...texts);
const concat = (...parts: readonly (fc.Arbitrary<string> | string)[]) =>
  fc.tuple(...parts.map((part) => (typeof part === 'string' ? fc.constant(part) : part))).map((all) => all.join(''));
const rarely = <T>(usual: fc.Arbitrary<T>, rare: fc.Arbitrary<T>) =>
  fc.oneof({ weight: 30, arbitrary: usual }, { weight: 1, arbitrary: rare });

const plainPath = oneOf('/dev/vg/a', '/srv/a.img', '/srv/a b#c;d', `/srv/it's "a"`, '/srv/é\\[a]', '/srv/a:b');
const anyTarget = fc.oneof(plainPath, oneOf('/srv/a=b', '/srv/a,b', 'rbd:pool/a:id=admin', 'rbd:pool/a', 'nbd:h:1'));
const access = oneOf('w', 'rw', 'r', 'ro');
const format = oneOf('raw', 'qcow2', 'vhd', 'qed');
/** Debian 12's libxlutil predates `trusted` and `grant_usage`. */
const options = fc.shuffledSubarray(
  ['backendtype=qdisk', 'discard', 'no-colo', 'direct-io-safe', 'devtype=disk', 'colo-port=9000', 'active-disk=/b'],
  { maxLength: 2 },
);

const joinParameters = (parameters: fc.Arbitrary<readonly string[]>) =>
  fc.tuple(parameters, oneOf(',', ',', ', ', ',\t')).map(([all, comma]) => all.join(comma));

/** A disk on the given device, in any syntax that xl documents. */
export const diskSpec = (device: string): fc.Arbitrary<string> =>
  fc.oneof(
    joinParameters(
      fc
        .tuple(plainPath, fc.oneof(format, oneOf('')), access, options)
        .map(([path, type, mode, rest]) => [path, type, device, mode, ...rest]),
    ),
    joinParameters(
      fc
        .tuple(format, access, options)
        .chain(([type, mode, rest]) => fc.shuffledSubarray([`format=${type}`, `access=${mode}`, ...rest]))
        .chain((keyed) => anyTarget.map((target) => [...keyed, `vdev=${device}`, `target=${target}`])),
    ),
    concat(
      oneOf('phy:', 'file:', 'tap:aio:', 'tap2:tapdisk:vhd:', 'tap:qcow2:', 'raw:'),
      plainPath,
      oneOf(`,${device},`, `,ioemu:${device},`, `,${device}:disk,`),
      access,
    ),
    concat(
      plainPath,
      oneOf(`,,${device}`, `,,${device},`, `,raw,vdev=${device},ro`, `,,${device},,cdrom`, `,raw,${device}:cdrom,r`),
    ),
    concat(`,raw,${device},rw,target=`, anyTarget, oneOf('', ',')),
    concat('format=', format, ',', plainPath, `,${device},`, access),
    oneOf(`,${device}:cdrom,r`, `,,${device},cdrom`, `vdev=${device},devtype=cdrom`),
    oneOf(`drbd:r0,${device},w`, `vdev=${device},script=block-iscsi,target=iqn=a,portal=h`),
  );

/** A value for `--disk`, which also allows `PATH,DEVICE` with any target that has no comma. */
export const diskOption = (device: string): fc.Arbitrary<string> =>
  fc.oneof(diskSpec(device), concat(oneOf('/srv/new', '/srv/a=b/new', 'rbd:pool/new', 'iscsi:iqn=new'), `,${device}`));

const space = oneOf('', ' ', ' ', '  ', '\t');
const gap = oneOf('', ' ', ' ', '\n  ', ' # a "note", ]\n', '\n\n# name = "x"\n\t');

const quote = (text: fc.Arbitrary<string>) =>
  fc.tuple(text, oneOf('"', "'"), fc.boolean()).map(([value, mark, escapesBoth]) => {
    const escaped = value.replace(escapesBoth ? /["'\\]/g : new RegExp(`[${mark}\\\\]`, 'g'), '\\$&');
    return mark + escaped + mark;
  });

const list = (items: fc.Arbitrary<readonly string[]>) =>
  fc.tuple(items, gap, gap, fc.boolean()).map(([all, before, after, hasTrailingComma]) => {
    const end = hasTrailingComma && all.length > 0 ? `,${before}` : '';
    return `[${before}${all.join(`${after},${before}`)}${after}${end}]`;
  });

const number = oneOf('0', '512', '010', '0x1f', '08', '1e3', '12ab');
const text = fc.oneof(
  quote(fc.string({ unit: oneOf(...Array.from('ab/ #;=,[]\'"\\é\t')), maxLength: 6 })),
  rarely(oneOf('"a\\tb\\n"', "'\\a\\b\\f\\r\\v'"), oneOf('"a\\101b"')),
);
const atom = fc.oneof(text, number);
const flatList = list(fc.array(atom, { maxLength: 3 }));
const nestedList = list(fc.array(fc.oneof(flatList, list(fc.array(flatList, { maxLength: 2 }))), { maxLength: 3 }));
const nic = oneOf('', 'bridge=br0', 'mac=00:16:3e:00:00:01, bridge=br0,untrusted');

const assign = (key: string, value: fc.Arbitrary<string>, operator = oneOf('=', '=', '+=')) =>
  concat(space, key, space, operator, space, value, space);

/** The keys that the generated files set. */
export const configKeys = ['name', 'memory', 'extra', 'cpus', 'vnuma', 'vif', 'vif.default.bridge', 'if', 'disk'];

const setting = fc.oneof(
  assign('name', quote(oneOf('web', 'db 1', 'a#b;c'))),
  assign('memory', number, rarely(oneOf('='), oneOf('+='))),
  assign('extra', text),
  assign('cpus', flatList),
  assign('vnuma', nestedList),
  assign('vif', list(fc.array(quote(nic), { maxLength: 2 }))),
  assign(' vif.default.bridge', text),
  assign('if', atom, oneOf('=')),
  oneOf('', '  '),
);

/** The names of the first three disks, in each of Xen's schemes. */
export const deviceNames = [
  ['xvda', 'hda', 'd0', '51712'],
  ['xvdb', 'sdb', 'd1p0', '0xca10'],
  ['xvdc', 'hdc', 'd2', '5632'],
] as const;

/** `disk = […]`, possibly after an assignment that it replaces, and continued with `+=`. */
const diskSettings = fc
  .tuple(...deviceNames.map((names) => oneOf(names[0], ...names).chain((name) => quote(diskSpec(name)))))
  .chain((disks) =>
    fc
      .tuple(fc.subarray(disks), fc.nat(3))
      .chain(([used, count]) =>
        fc.tuple(
          fc.oneof(oneOf(''), assign('disk', oneOf('[ "/srv/replaced,,xvda" ]'))),
          assign('disk', list(fc.constant(used.slice(0, count))), oneOf('=')),
          count < used.length ? assign('disk', list(fc.constant(used.slice(count))), oneOf('+=')) : oneOf(''),
        ),
      ),
  );

const settings = fc.array(setting, { maxLength: 4 });
const terminators = fc.array(oneOf('\n', '\n', ';', '; ', ';;\n', '# it\'s; name = "x"\n', '\n\n'), { minLength: 1 });

/** A file that xl accepts. */
export const validConfig: fc.Arbitrary<string> = fc
  .tuple(settings, diskSettings, settings, terminators, oneOf('', '\n'))
  .map(([before, disks, after, ends, end]) =>
    [...before, ...disks, ...after].reduce((all, next, n) => all + (ends[n % ends.length] ?? '') + next).concat(end),
  );

/** A file with a slip of the keyboard, which xl may or may not accept. */
export const damagedConfig: fc.Arbitrary<string> = fc
  .tuple(validConfig, fc.noBias(fc.nat()), fc.nat(2), oneOf('', ...Array.from('"\'[],;=+#\n\r a1\u00A0')))
  .map(([config, position, length, inserted]) => {
    const start = position % config.length;
    // xl overlooks an invalid character if it is the very last one.
    return `${config.slice(0, start)}${inserted}${config.slice(start + length)}\n`;
  });

/** A file whose `disk` neither xl nor xm can read. */
export const invalidConfig = concat(
  validConfig,
  '\ndisk',
  oneOf(
    ' = [ "/a ]',
    ' = [ "/a"',
    ' = "/a" ]',
    ' = [ , ]',
    ' =',
    ' [ "/a" ]',
    '\u00A0= []',
    ' = [ /a ]',
    ' = []; disk += 1',
  ),
  '\n',
);
