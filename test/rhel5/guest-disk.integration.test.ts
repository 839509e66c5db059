import { describe } from 'vitest';
import { defineGuestDiskTests } from '../steps/guest-disk-tests.ts';
import { useRhel5Userland } from './userland.ts';

const { host } = useRhel5Userland();

describe('steps/copy-into-image.sh', () => {
  defineGuestDiskTests(host);
});
