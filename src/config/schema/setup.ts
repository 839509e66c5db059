import * as z from 'zod';
import { flag, listOf, mapping, section } from './shapes.ts';
import * as is from './values.ts';

const setupCommand = z.union(
  [
    is.shellCommand,
    mapping({
      command: is.shellCommand.describe('A command for sh, or a script that begins with #!.'),
      files: listOf(is.localFile, 'a list of files').describe(
        'Files of setup, each by its `from` or its `to`, or local packages. The command runs again when one changes.',
      ),
    }),
  ],
  { error: 'a command for sh, such as "systemctl enable --now nginx", or a mapping with command and files' },
);

export const setupSchema = section({
  packages: listOf(is.packageOrFile, 'a list of packages').describe('Names, or local files such as foo_2.0_all.deb.'),
  files: listOf(
    mapping({
      from: is.localFile.describe('A file or a directory on the machine that runs lab, relative to lab.yaml.'),
      to: is.path.describe('Its path in the guests.'),
      mode: is.mode
        .optional()
        .describe(
          'Its permission bits. Default: 0644, or less if others may not read it here. In a directory: as here.',
        ),
    }),
    'a list of files, such as [{from: motd, to: /etc/motd}]',
  ).describe('Files and directories to copy into the guests. They belong to root.'),
  run: listOf(setupCommand, 'a list of commands').describe(
    'Commands for sh, or scripts that begin with #!. Each runs once in each guest, in order.',
  ),
});

export const mountsSchema = listOf(
  mapping({
    from: is.localDirectory.describe('A directory on the machine that runs lab, relative to lab.yaml.'),
    to: is.path.describe('Its path in the guests. The mount hides what they have there.'),
    writable: flag.default(false).describe('Whether the guests may change it. Only for containers on this machine.'),
  }),
  'a list of directories, such as [{from: ., to: /src}]',
).describe('Directories that all guests have. Containers on this machine see them at once. Other guests get a copy.');
