import { Option } from 'commander';
import { destroyLab, type DestroyChoices } from '../../api/destroy.ts';
import { json, labCommand, type LabFlags } from '../options.ts';
import { sessionFor } from '../session.ts';

export const command = labCommand()
  .addOption(new Option('--name <LAB>', 'the name of the lab; works without its lab.yaml').conflicts('file'))
  .option('--yes', 'do not ask')
  .option('--dry-run', 'print what would be deleted, change nothing')
  .addOption(json())
  .action((options: LabFlags & DestroyChoices) => destroyLab(sessionFor(options), options));
