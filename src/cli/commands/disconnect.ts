import { loadLabConfig } from '../../labs/lab-file.ts';
import { createLabCliCommand, type CommonCliOptions } from '../options.ts';
import { closeSshConnection } from '../../hosts/ssh.ts';
import { listSharedConnectionNames, formatLabLocation } from '../../labs/host-location.ts';

export const command = createLabCliCommand().action(async (options: CommonCliOptions) => {
  const lab = loadLabConfig(options);
  const closed = await Promise.all(listSharedConnectionNames(lab).map((name) => closeSshConnection(name)));
  const message = closed.includes(true) ? 'disconnected from' : 'no open connection to';
  process.stdout.write(`${message} ${formatLabLocation(lab)}\n`);
});
