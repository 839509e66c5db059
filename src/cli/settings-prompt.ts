import { existsSync, writeFileSync } from 'node:fs';
import type { Document } from 'yaml';
import type * as z from 'zod';
import { type ConfigPatch, isMapping, parseForEditing } from '../config/config-patch.ts';
import type { Lab } from '../config/lab.ts';
import { kernelArgumentSchema, pathOrUrlSchema } from '../config/schema/values.ts';
import { buildKickstartInstall, buildLanPatch, type MissingSettingsError } from '../api/preflight/missing-settings.ts';
import { describeLanUse } from '../drivers/checks/bridge.ts';
import { readProgressLine } from './progress-line.ts';
import { promptYesOrNo, runPrompts } from './prompts.ts';

/** Prompts until the answer is valid. */
async function promptForText(message: string, schema: z.ZodType, alternative?: string): Promise<string> {
  const validate = (text: string) => {
    const issue = text === alternative ? undefined : schema.safeParse(text).error?.issues[0];
    return issue ? `expected ${issue.message}` : true;
  };
  const { answer } = await runPrompts('interrupted; nothing was written', (prompt) =>
    prompt<{ answer: string }>([{ type: 'input', name: 'answer', message, validate }]),
  );
  return answer;
}

async function promptForInstallMethod({ firstHost, image }: Lab): Promise<ConfigPatch | 'none'> {
  process.stdout.write(
    `${firstHost.name} uses xm, so the guests run RHEL 5 with cman.\n` +
      `If RHEL 5 is already installed in ${image.path}, answer "none".\n`,
  );
  const location = await promptForText('URL of the installation tree:', pathOrUrlSchema, 'none');
  if (location === 'none') return location;
  return buildKickstartInstall(location, await promptForText('URL of the kickstart file:', kernelArgumentSchema));
}

/** Sets a value, keeping the document's comments. An empty key such as `image:` is not a mapping, so it is replaced. */
function setValue(document: Document, path: readonly string[], value: unknown): void {
  const [key = ''] = path;
  if (!document.get(key)) document.delete(key);
  document.setIn(path, value);
}

/** Merges a patch into the document's mappings. */
function applyPatch(document: Document, patch: ConfigPatch, parents: readonly string[] = []): void {
  for (const [key, value] of Object.entries(patch)) {
    if (isMapping(value)) applyPatch(document, value, [...parents, key]);
    else setValue(document, [...parents, key], value);
  }
}

/**
 * Asks for the settings that lab.yaml lacks, and saves the answers there. For the default lab and the cookbook's, it
 * creates that file in the current directory.
 * @throws `error`, which lists the lines to add, if the user declines or the answers cannot be saved
 */
export async function promptForMissingSettings(error: MissingSettingsError): Promise<void> {
  const { lab, session } = error.context;
  const { needsInstallMethod, lanSubnet } = error.missing;
  const userFile = session.cookbook ? undefined : session.chosen.file;
  const file = userFile ?? 'lab.yaml';
  if (session.chosen.isCopy || (userFile === undefined && existsSync(file))) throw error;
  readProgressLine.hide(true);
  process.stdout.write(`lab needs more settings for ${lab.firstHost.name}. Your answers will be saved in ${file}.\n`);
  if (lanSubnet !== undefined && !(await promptYesOrNo(`${describeLanUse(lab.network, lanSubnet)}. Continue?`)))
    throw error;
  const install = needsInstallMethod ? await promptForInstallMethod(lab) : undefined;
  readProgressLine.hide(false);
  const document = parseForEditing(lab.source);
  try {
    if (session.cookbook) document.set('host', session.host);
    if (lanSubnet !== undefined) applyPatch(document, buildLanPatch(lab, lanSubnet));
    if (install !== undefined) {
      document.set('toolstack', lab.toolstack);
      setValue(document, ['image', 'install'], install);
    }
    writeFileSync(file, document.toString({ lineWidth: 0 }));
  } catch {
    throw error; // The file is read-only, or the key is a YAML alias.
  }
}
