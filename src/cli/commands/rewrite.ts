import { createReadStream } from 'node:fs';
import { Command } from 'commander';
import { readUserStream } from '../../util/user-files.ts';
import { printMessage } from '../layout.ts';
import { readProgressLine } from '../progress-line.ts';
import {
  collectDiskOption,
  collectVifOption,
  parseDomainNameOption,
  parseDomainUuidOption,
  type RewriteOptions,
  rewriteDomainFile,
} from '../../api/rewrite.ts';

export const command = new Command()
  .argument('<file>', 'Xen domain config file or libvirt domain XML (- for stdin)')
  .option('--name <name>', 'new name for the guest', parseDomainNameOption)
  .option('--uuid <uuid|new>', 'UUID to assign, or "new" to generate one', parseDomainUuidOption)
  .option('--disk <spec>', 'add or update a disk, e.g. /guests/molly.img,xvda (repeatable)', collectDiskOption)
  .option(
    '--vif <spec>',
    'update a NIC, e.g. mac=new,bridge=xenbr0 (repeatable; the Nth --vif applies to the Nth NIC)',
    collectVifOption,
  )
  .option('--annotate', 'keep replaced lines as comments (Xen config files only)')
  .addHelpText(
    'after',
    `
Anything you do not specify is preserved, including disk formats, bridges, other
disks and NICs, and comments. --disk accepts both xm and xl syntax.

Changing the name produces a clone with its own UUID, MAC addresses, interface names,
display ports, logs and sockets. Any writable path, port, address, device or identifier
that the clone still shares with the original is reported on stderr.

Examples:
  lab rewrite /etc/xen/Default --name molly --disk /guests/molly.img,xvda --annotate
  lab rewrite /etc/xen/Default --name molly --vif mac=00:16:3e:00:cf:fe
  virsh dumpxml --inactive Default | lab rewrite - --name molly --disk /guests/molly.img,vda`,
  )
  .action(async (file: string, options: RewriteOptions) => {
    const displayName = file === '-' ? 'stdin' : file;
    const text = await (file === '-'
      ? readStdin()
      : readUserStream(() => createReadStream(file), file, 'a domain file'));
    const result = rewriteDomainFile(text, options, displayName);
    // As bytes, because stdout would redact the passwords in a string and escape its carriage returns.
    process.stdout.write(Buffer.from(result.text));
    for (const message of result.removed) printMessage(message);
    for (const item of result.shared) printMessage(`the clone still shares ${item} with the original`);
  });

async function readStdin(): Promise<string> {
  if (process.stdin.isTTY) process.stderr.write('lab: reading from stdin; press Ctrl-D to finish\n');
  // Show that lab is waiting for stdin, except on a terminal, where that would interfere with typing.
  const end = process.stdin.isTTY ? undefined : readProgressLine.begin('stdin');
  return readUserStream(() => process.stdin, 'stdin', 'a domain file').finally(end);
}
