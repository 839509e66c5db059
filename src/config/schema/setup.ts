import * as z from 'zod';
import { booleanSchema, listSchema, strictMappingSchema, sectionSchema } from './shapes.ts';
import * as values from './values.ts';

const setupCommand = z.union(
  [
    values.shellCommandSchema,
    strictMappingSchema({
      command: values.shellCommandSchema.describe('A shell command, or an inline script that starts with `#!`.'),
      files: listSchema(values.localFileSchema, 'a list of files').describe(
        'The files that the command depends on. The command runs again whenever one of them changes. Each item is ' +
          'either the `from` or `to` path of an entry in `setup.files`, or a package file listed in ' +
          '`setup.packages`.',
      ),
    }),
  ],
  {
    error: 'a shell command, such as "systemctl enable --now nginx", or a mapping with the keys "command" and "files"',
  },
);

export const setupSchema = sectionSchema({
  packages: listSchema(values.packageOrFileSchema, 'a list of packages').describe(
    'The packages to install. Each item is a package name or the path to a local package file, such as ' +
      '`foo_2.0_all.deb`.',
  ),
  files: listSchema(
    strictMappingSchema({
      from: values.localFileSchema.describe('A local file or directory, relative to lab.yaml.'),
      to: values.copyDestinationSchema.describe(
        'The destination path in the guests. If it ends with a slash, a file is copied into that directory. ' +
          "A directory's contents are merged into the destination, with or without the slash.",
      ),
      mode: values.fileModeSchema
        .optional()
        .describe(
          'The permissions of the copied file. Defaults to `0644`, or `0755` if the source file is executable. ' +
            'If the source file is not world-readable, ' +
            'the copy keeps its stricter group and other permissions. By default, files copied as part of ' +
            'a directory keep their permissions, except that only the owner can write to them.',
        ),
    }),
    'a list of files, such as [{from: motd, to: /etc/motd}]',
  ).describe('Files and directories to copy into the guests. The copies are owned by root.'),
  run: listSchema(setupCommand, 'a list of commands').describe(
    'The shell commands to run, or inline scripts that start with `#!`. They run once on each guest, in the ' +
      'order listed.',
  ),
});

export const mountsSchema = listSchema(
  strictMappingSchema({
    from: values.localDirectorySchema.describe('A local directory, relative to lab.yaml.'),
    to: values.persistentPathSchema.describe(
      'The mount point in the guests. The mount hides any files that already exist there.',
    ),
    writable: booleanSchema
      .default(false)
      .describe('Whether guests can write to the directory. Supported only for containers that run on this machine.'),
  }),
  'a list of directories, such as [{from: ., to: /src}]',
).describe(
  'Local directories to mount in every guest. Containers on this machine mount each directory directly, so ' +
    'they see your changes immediately. VMs and remote containers receive a copy of the directory instead.',
);
