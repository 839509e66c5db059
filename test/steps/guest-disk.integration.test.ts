import { localChannel } from '../../src/hosts/channel.ts';
import { ShellHost } from '../../src/hosts/shell-host.ts';
import { defineGuestDiskTests } from './guest-disk-tests.ts';

defineGuestDiskTests(new ShellHost('host', async () => localChannel));
