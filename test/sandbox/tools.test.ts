import { expect, test } from 'vitest';
import { readLab } from '../../src/drivers/read-lab.ts';
import { imagesOf } from '../../src/config/lab.ts';
import { boxTools } from '../../src/sandbox/box/steps.ts';
import { thisMachine } from '../../src/sandbox/machines.ts';

test('lab names the packages for a cloud image before it builds anything', () => {
  const install = `{cloud: https://example.org/image.qcow2, sha256: ${'a'.repeat(64)}}`;
  const lab = readLab(`guests: {molly: , frederick: {image: {install: ${install}}}}`, 'lab.yaml');
  expect(boxTools(thisMachine(), imagesOf(lab))).toEqual(
    expect.arrayContaining(['mmdebstrap', 'qemu-utils', 'fuse2fs']),
  );
});
