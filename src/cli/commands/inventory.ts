import { quoteArgv } from '../../model/quote.ts';
import { withLabContext } from '../../labs/open.ts';
import { createLabCliCommand, type CommonCliOptions } from '../options.ts';
import { writeSshConfig } from '../../api/ssh-config.ts';
import { createTerminalSession } from '../session.ts';

export const command = createLabCliCommand(`
Ansible requires Python in the guests. Guests that run Pacemaker already have it.

Example:
  lab inventory > inventory.ini
  ansible -i inventory.ini all -m ping`).action(async (options: CommonCliOptions) => {
  const { path, guests } = await withLabContext(createTerminalSession(options), writeSshConfig);
  // Quoted twice because Ansible splits the line first and the ssh arguments afterwards.
  const variables = quoteArgv(['ansible_user=root', `ansible_ssh_common_args=${quoteArgv(['-F', path])}`]);
  process.stdout.write(guests.map((name) => `${name} ${variables}\n`).join(''));
});
