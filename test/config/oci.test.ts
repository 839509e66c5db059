import { expect, test } from 'vitest';
import { listRequiredGuestPrograms } from '../../src/drivers/index.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { findMissingImagePrograms } from '../../src/drivers/systems/missing-programs.ts';
import { toSkopeoReference, listOciSources } from '../../src/config/oci.ts';

const parseContainerLab = (extraYaml: string, file = 'lab.yaml') =>
  parseLab(`hypervisor: container\nguests: 2\n${extraYaml}`, file);
const withImage = (name: string, file?: string) => parseContainerLab(`image: { oci: ${JSON.stringify(name)} }`, file);

test.each([
  'docker://registry.example/ha-node:9',
  'docker://[::1]:5000/node',
  `docker://registry.example/node@sha256:${'a'.repeat(64)}`,
  'containers-storage:localhost/node',
  'docker-daemon:node:latest',
])('the name %s is passed to skopeo unchanged', (name) => {
  expect(listOciSources(withImage(name)).map(toSkopeoReference)).toEqual([{ directory: '/', name }]);
});

test('an archive path is relative to lab.yaml, even in a directory with a colon', () => {
  const lab = withImage('oci-archive:build/node.tar:9', '/home/ada/10:30/lab.yaml');

  expect(listOciSources(lab).map(toSkopeoReference)).toEqual([
    { directory: '/home/ada/10:30/build', name: 'oci-archive:node.tar:9' },
  ]);
});

test.each([
  'rockylinux:9',
  '--help',
  'docker://',
  'containers-storage:[overlay@/tmp:overlay.mount_program=/bin/evil]node',
])('the name %s is rejected with its position', (name) => {
  expect(() => withImage(name)).toThrow(
    /lab\.yaml:3:15: image\.oci: .* expected an image reference starting with docker:/,
  );
});

test('a password in the name is rejected and not echoed', () => {
  const parse = () => withImage('docker://ada:engine@registry.example/node');

  expect(parse).toThrow('skopeo login');
  expect(parse).not.toThrow('engine');
});

test('an image has either install or oci', () => {
  expect(() => parseContainerLab('image: { oci: "docker://node", install: { debian: trixie } }')).toThrow(
    'image.oci: cannot be combined with "install"',
  );
});

test.each(['kvm', 'xen'])('%s rejects an OCI image and suggests containers', (hypervisor) => {
  const text = `hypervisor: ${hypervisor}\nguests: { molly: { image: { oci: "docker://node" } } }`;

  expect(() => parseLab(text, 'lab.yaml')).toThrow(
    /lab\.yaml:2:29: .*only containers can boot OCI images\n.* to "container"/,
  );
});

const basePrograms = ['systemd(1)', 'systemctl', 'sshd', 'ip', 'sh', 'stat', 'sha256sum', 'setsid'];

function checkImage(extraYaml: string, ids: string, programs: readonly string[], packages: readonly string[] = []) {
  const lab = parseContainerLab(extraYaml);
  return findMissingImagePrograms([ids, ...programs].join('\n'), listRequiredGuestPrograms(lab, lab.guests), packages);
}

test('without a cluster, an image needs only the basics and the fence agent', () => {
  expect(checkImage('cluster: { stack: none }', 'debian', [...basePrograms, 'fence_xvm'])).toBeUndefined();
});

test("an image needs its fence agent and the agent's dependencies", () => {
  const missing = checkImage('cluster: { stack: none }\nfencing: { device: ipmi }', 'opensuse-leap suse', basePrograms);

  expect(missing?.names).toEqual(['fence_ipmilan', 'ipmitool']);
  expect(missing?.hint).toContain('RUN zypper --non-interactive install fence-agents ipmitool');
});

test('an unknown distribution gets a line for each family', () => {
  expect(String(checkImage('', 'example', basePrograms)?.hint).match(/RUN \S+/g)).toEqual([
    'RUN apt-get',
    'RUN dnf',
    'RUN zypper',
  ]);
});

test('setup.packages needs a package manager in the image', () => {
  const missing = checkImage('cluster: { stack: none }', 'debian', [...basePrograms, 'fence_xvm'], ['nginx']);

  expect(missing?.names).toEqual(['a package manager']);
  expect(missing?.hint).toMatch(/remove setup\.packages from lab\.yaml[^]* nginx$/);
});
