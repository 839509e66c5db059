import { existsSync, realpathSync } from 'node:fs';
import { hostname, userInfo } from 'node:os';
import { dirname } from 'node:path';
import { type Change, file, decodeText } from '../model/change.ts';
import { readIfReachable } from '../model/errors.ts';
import type { HostName, HostPool } from '../model/host.ts';
import type { HostReaders } from '../model/step.ts';
import { isCookbookDirectory } from './cookbook.ts';
import type { LabRegistryEntry } from './registry.ts';

/**
 * Separates the user from the project directory: `ada@laptop in /home/ada/demo`. Without a lab.yaml, only the user
 * is recorded.
 */
const separator = ' in ';

/** Returns the username. Tests run as root inside the sandbox, so they receive the real name through LAB_USER. */
export const getUsername = (): string => process.env.LAB_USER ?? userInfo().username;

/** The creator file's name if it is kept in the lab's state directory. */
export const localCreatorFileName = 'box.made-by';

/** Extracts the project directory from a creator file. Returns undefined for the default lab. */
export const parseCreatorDirectory = (text: string): string | undefined => /^\S+ in (.+)/s.exec(text.trimEnd())?.[1];

/**
 * A file on the host that records who created the lab and from which directory, used to detect name collisions.
 */
export class LabCreatorFile {
  /** The host that stores the file. */
  readonly on: HostName;
  readonly path: string;
  readonly #currentCreator: string;
  readonly #isCookbook: boolean;

  constructor(
    on: HostName,
    path: string,
    { file: labYaml, isCookbook }: Pick<LabRegistryEntry, 'file' | 'isCookbook'>,
  ) {
    this.#isCookbook = isCookbook === true;
    this.on = on;
    this.path = path;
    const user = `${getUsername()}@${hostname()}`;
    this.#currentCreator =
      labYaml !== undefined && existsSync(labYaml) ? `${user}${separator}${dirname(realpathSync(labYaml))}` : user;
  }

  /** Reads the recorded creator. Returns undefined if there is none, or if the host is unreachable. */
  async read(hosts: HostPool): Promise<{ readonly text: string; readonly directory: string | undefined } | undefined> {
    const text = decodeText(await readIfReachable(() => hosts.host(this.on).readFile(this.path)))?.trimEnd();
    return text === undefined ? undefined : { text, directory: parseCreatorDirectory(text) };
  }

  /** Returns the recorded creator if it is another user, or this user in another directory that still exists. */
  async readOtherCreator(hosts: HostPool): Promise<string | undefined> {
    const creator = await this.read(hosts);
    if (creator === undefined || creator.text === this.#currentCreator) return undefined;
    const { text, directory } = creator;
    if (text.split(separator)[0] !== this.#currentCreator.split(separator)[0]) return text;
    // An upgrade may install lab, and with it the cookbook, next to the old version.
    if (this.#isCookbook && isCookbookDirectory(directory)) return undefined;
    return directory !== undefined && existsSync(directory) ? text : undefined;
  }

  /** Plans the changes that bring the file up to date. */
  async plan({ host }: HostReaders): Promise<readonly Change[]> {
    const before = await host.readFile(this.path);
    const text = `${this.#currentCreator}\n`;
    return decodeText(before) === text ? [] : [file(this.path, 0o644, text, before)];
  }
}
