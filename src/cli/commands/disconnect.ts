import { writtenLab } from '../../labs/lab-file.ts';
import { labCommand, type LabFlags } from '../options.ts';
import { endSharedConnections } from '../../context/places/users-hosts.ts';
import { showHosts } from '../../labs/where.ts';

export const command = labCommand().action(async (options: LabFlags) => {
  const lab = writtenLab(options);
  const ended = await endSharedConnections(lab);
  process.stdout.write(`${ended ? 'disconnected from' : 'there is no open connection to'} ${showHosts(lab)}\n`);
});
