import { quoteWord } from '../hosts/quote.ts';
import { type Reader, sayHost } from '../model/host.ts';
import type { BoxPaths } from './box/paths.ts';
import { sudoLab } from './namespaces.ts';
import { readProc } from './running-pid.ts';

/**
 * Finds another running box of a lab with the same name, because the user may mean that one. It belongs to root (after `sudo lab up`), or
 * was started with another XDG_STATE_HOME.
 * @returns a sentence that tells how to use it
 */
export async function boxElsewhere(host: Reader, { state, changes, machine }: BoxPaths): Promise<string | undefined> {
  // The last three parts of the path are lab/NAME/box. The process of a box has its directory as an argument (box/start.ts).
  const pathEnd = `/${state.split('/').slice(-3).join('/')}/`;
  const name = state.split('/').at(-2) ?? '';
  // In the regular expression for pgrep(1), a dot stands for any special character.
  const outputs = await Promise.all([
    host.read(['pgrep', '-f', pathEnd.replace(/[^\w/-]/g, '.')]),
    host.read(['id', '-u']),
  ]);
  const [pids = [], [ownUid] = []] = outputs.map(({ stdout }) => stdout.split('\n').filter(Boolean));
  for (const pid of pids) {
    const [cmdline, owner] = await Promise.all([
      readProc(host, `${pid}/cmdline`),
      host.read(['stat', '-c', '%u', `/proc/${pid}`]),
    ]);
    const otherState = cmdline.split('\0').find((argument) => argument.endsWith(pathEnd));
    if (otherState === undefined || otherState === `${state}/`) continue;
    const user = owner.stdout.trim();
    if (user === '0' && !machine.isRoot) {
      const hint = machine.login ? 'log in there as root' : sudoLab();
      return `root has a lab ${name} on ${sayHost(host.name)}; to use it: ${hint}`;
    }
    // A user who has a box in the present directories means that one.
    if (user === ownUid && !(await host.stat(changes))) {
      const home = quoteWord(otherState.slice(0, -pathEnd.length));
      return `a lab ${name} runs with other directories; to use it: export XDG_STATE_HOME=${home}`;
    }
  }
  return undefined;
}
