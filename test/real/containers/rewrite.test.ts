import { join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, expect, test } from 'vitest';
import { type RewriteOptions, rewriteDomainFile } from '../../../src/api/rewrite.ts';
import { InvalidInputError } from '../../../src/model/errors.ts';
import { getLocalMachine } from '../../../src/places/sandbox/machines.ts';
import { parseWithXl } from '../../formats/parse-with-xl.ts';
import { libvirtDomains, getCopyOptions, xenDomains } from '../../formats/sample-domains.ts';
import { ensureImages } from '../images.ts';
import { installPackages } from '../oci.ts';

/* Feeds the output of `lab rewrite` to the real xl and libvirt parsers. Neither needs a hypervisor. */

/** The sandbox root filesystem supplies virsh, because other tests rely on this machine not having it. */
let sandboxRoot: string;

beforeAll(async () => {
  const [images] = await Promise.all([ensureImages('containers'), installPackages('libxen-dev', 'python3')]);
  sandboxRoot = join(getLocalMachine().cache, images.find((name) => name.startsWith('box-')) ?? '', 'root');
});

const rewrite = (text: string, options: RewriteOptions) => rewriteDomainFile(text, options, 'web').text;

/** Returns each file's disks as parsed by xl, or null if xl rejects the file. */
async function parseDisksWithXl(...texts: readonly string[]) {
  const configs = await parseWithXl(texts);
  return configs.map((config) => (config?.disks.every((disk) => disk !== null) ? config.disks : null));
}

test('xl rejects xm-only syntax, which shows that these tests can fail', async () => {
  expect(await parseDisksWithXl('disk = [ "/a,xvda,w" ]', 'disk = [ "phy:/a,xvda,w!" ]', 'name = web()')).toEqual([
    null,
    null,
    null,
  ]);
});

test.each(xenDomains)('xl finds the same disks in the copy, except for one path: $style', async (domain) => {
  const { text, firstDisk } = domain;
  const options = getCopyOptions(domain);

  const [before, after, annotated] = await parseDisksWithXl(
    text,
    rewrite(text, options),
    rewrite(text, { ...options, annotate: true }),
  );

  expect(before?.[0]).toMatchObject(firstDisk);
  expect(after).toEqual(
    before?.map((disk, n) => (n === 0 ? { ...disk, path: disk.path.replace('web', 'web2') } : disk)),
  );
  expect(annotated).toEqual(after);
});

const forms = [
  '/dev/vg/new,DEVICE',
  '/srv/new.img,DEVICE,w',
  '/srv/new.img,DEVICE,ro',
  'file:/srv/new.img,DEVICE,w',
  'tap:aio:/srv/new.img,DEVICE,w',
  'phy:/dev/vg/new,DEVICE,r',
  '/srv/new.qcow2,qcow2,DEVICE,rw',
  '/srv/new.img,,DEVICE',
  '/srv/new.img,raw,DEVICE,rw,backendtype=qdisk,discard',
  'format=vhd, vdev=DEVICE, target=/srv/new,er.vhd',
  'vdev=DEVICE,target=/srv/new,er.img',
  'drbd:new,DEVICE,w',
  '/srv/new.iso,DEVICE:cdrom,r',
  '/srv/new.iso,,DEVICE,cdrom',
];

test.each(xenDomains)('xl finds the disk for every --disk syntax: $style', async ({ text, firstDisk }) => {
  const cases = forms.flatMap((form) =>
    [firstDisk.device, 'xvdz'].flatMap((device) => {
      try {
        return { device, text: rewrite(text, { disk: [form.replace('DEVICE', device)] }) };
      } catch (error) {
        if (error instanceof InvalidInputError) return [];
        throw error;
      }
    }),
  );

  const parsed = await parseDisksWithXl(...cases.map((testCase) => testCase.text));

  expect(cases.length).toBeGreaterThan(forms.length);
  const isFound = (n: number) =>
    parsed[n]?.some(({ device, path }) => device === cases[n]?.device && /(^|\/)new[\w.,]*$/.test(path));
  expect(cases.filter((_, n) => !isFound(n)).map((testCase) => testCase.text.match(/.*new.*/g)?.join())).toEqual([]);
});

test.each(libvirtDomains)('libvirt defines the copy beside its original: $style', async (domain) => {
  const copy = rewrite(domain.text, { ...getCopyOptions(domain), vif: ['mac=new'] });
  const script = `mount --rbind /dev "$0/dev" && mount --rbind /proc "$0/proc" &&
    chroot "$0" virsh -c test:///default 'define /dev/fd/3; define /dev/fd/4; list --all --name' 3<<< "$1" 4<<< "$2"`;

  const { stdout, stderr } = await execa('unshare', ['--mount', 'bash', '-c', script, sandboxRoot, domain.text, copy], {
    env: { LC_ALL: 'C' },
  });

  expect(stderr).toBe('');
  expect(stdout).toMatch(/^web\nweb2$/m);
});
