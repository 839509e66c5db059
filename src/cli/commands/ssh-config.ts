import { withLabContext } from '../../labs/open.ts';
import { createLabCliCommand, type CommonCliOptions } from '../options.ts';
import { writeSshConfig } from '../../api/ssh-config.ts';
import { createTerminalSession } from '../session.ts';

export const command = createLabCliCommand(`
Example:
  lab ssh-config > lolcats.conf
  ssh -F lolcats.conf molly
  rsync -e 'ssh -F lolcats.conf' -a src/ molly:/root/src

To connect with just "ssh molly", add this line at the top of ~/.ssh/config:
  Include ~/.local/state/lab/*/ssh/config

Run lab ssh-config again after adding guests.`).action(async (options: CommonCliOptions) => {
  process.stdout.write((await withLabContext(createTerminalSession(options), writeSshConfig)).text);
});
