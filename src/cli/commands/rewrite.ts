import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { Command } from 'commander';
import { badInput } from '../../model/errors.ts';
import { readingLine } from '../reading-line.ts';
import { addDisk, addVif, domainName, domainUuid, type RewriteOptions, rewritten } from '../../api/rewrite.ts';

export const command = new Command()
  .argument('<file>', 'a Xen domain file, or the libvirt XML of a domain; - for stdin')
  .option('--name <name>', 'the new name of the domain', domainName)
  .option('--uuid <uuid|new>', 'the new uuid; new: a random one', domainUuid)
  .option('--disk <spec>', 'a disk, e.g. tap:aio:/guests/molly.img,xvda,w (repeatable)', addDisk)
  .option('--vif <spec>', 'a network card, e.g. mac=00:16:3e:00:cf:fe,bridge=xenbr0 (repeatable)', addVif)
  .option('--annotate', 'keep the old lines of a domain file as comments')
  .addHelpText(
    'after',
    `
--disk takes the forms of xm and xl. In libvirt XML, it replaces the hard
disks. CD drives stay. With another name or uuid, the XML describes a copy,
which gets its own UEFI variables, display port and sockets.

Examples:
  lab rewrite /etc/xen/Default --name molly --uuid new --annotate
  virsh dumpxml --inactive Default | lab rewrite - --name molly --uuid new --disk /guests/molly.img,vda,w`,
  )
  .action(async (file: string, options: RewriteOptions) => {
    const shown = file === '-' ? 'stdin' : file;
    const bytes = await (file === '-' ? stdin() : readFile(file)).catch((error: unknown) => {
      throw badInput(shown, `cannot be read: ${(error as Error).message}`);
    });
    process.stdout.write(rewritten(bytes, options, shown));
  });

async function stdin(): Promise<Buffer> {
  if (process.stdin.isTTY) process.stderr.write('lab: reading stdin until Ctrl-D\n');
  // Shows on stderr that lab waits for stdin. On a terminal, this would disturb the typing.
  const end = process.stdin.isTTY ? undefined : readingLine.begin('stdin');
  const bytes = await buffer(process.stdin);
  end?.();
  return bytes;
}
