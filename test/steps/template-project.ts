import { expect } from 'vitest';
import { describeChange, findManualEditOverwrites, isUserCommand } from '../../src/model/change.ts';
import { createLocalGuestFixture } from './local-guest.ts';

/** The ways in which `setup.files` can copy the template. */
export const layouts = [
  { layout: 'a file', entry: '{from: app/conf, to: /etc/app/conf}' },
  { layout: 'a file in a directory', entry: '{from: app, to: /etc/app}' },
];
export const conf = 'guest/etc/app/conf';
export const fillIn = 'sed -i s/@NAME@/molly/ etc/app/conf';
export const append = 'echo more >> etc/app/conf';
export const unrelated = 'echo ran >> count';

/** Creates a project with a template. The commands run in the guest's root directory. */
export function createProject(entry: string, commands: readonly string[]) {
  const fixture = createLocalGuestFixture('');
  const prefix = `cd ${fixture.path('guest')} && `;
  const setCommands = (texts: readonly string[]) =>
    fixture.setYaml(`setup: {files: [${entry}], run: ${JSON.stringify(texts.map((text) => prefix + text))}}`);
  setCommands(commands);
  fixture.write('here/app/conf', 'name=@NAME@\n');
  /** Runs `lab up`, which must need no approval and leave nothing to do. Returns the commands that it ran. */
  async function converge(): Promise<readonly string[]> {
    const changes = await fixture.up();
    expect(findManualEditOverwrites(changes)).toEqual([]);
    expect(await fixture.plan()).toEqual([]);
    return changes.filter(isUserCommand).map((change) => describeChange(change).replace(prefix, ''));
  }
  return { ...fixture, setCommands, converge };
}
