import { hash } from 'node:crypto';
import { basename } from 'node:path';
import { children, type Element, element, parseXml } from '../../../formats/xml.ts';
import { firstGuest, type Lab } from '../../../config/lab.ts';
import { asUsersProgram } from '../../../model/users-program.ts';
import { type Change, textOf } from '../../../model/change.ts';
import { BadInput, badInput, CommandFailed, placeAt, Refused } from '../../../model/errors.ts';
import type { Argv, Host, Ran, Reader } from '../../../model/host.ts';
import { mustRun } from '../../../model/must-run.ts';
import { sh } from '../../../model/sh.ts';
import type { RunIsolated } from '../../../model/step.ts';
import type { FenceAgent } from '../../fencing/fencing-driver.ts';
import { cibFile, configurationOf, combinedConfiguration, within } from './cib.ts';
import crmResourceOnCopy from './crm-resource-on-copy.sh';
import pcsOnCopy from './pcs-on-copy.sh';
import runOnCopy from './run-on-copy.sh';
import { devicesInCommands, devicesOutside, whyOutside } from './users-devices.ts';
import { fileNameOf, replaceInXml, usersConfiguration } from './users-file.ts';
import { configurationOfLab } from './wanted-resources.ts';
import { usersText } from './as-it-is.ts';

/*
 * A file of resources that is no XML. Its commands run on a copy of the CIB that has only what lab makes, so they find
 * the same in each run. What they add to the copy is the wanted configuration.
 */

/** The CIB that the commands made, after a line with the digest of what they got. It is in the first guest. */
const resultPath = '/var/lib/cluster-lab/resources.xml';

/** In milliseconds. */
const timeoutMs = 1_800_000;

/** The words with which the lines of `crm configure show` begin (crm(8), "configure"). */
const crmElements = new RegExp(
  '^(node|primitive|group|clone|ms|master|bundle|rsc_template|location|coll?ocation|order|rsc_ticket|' +
    'property|rsc_defaults|op_defaults|fencing_topology|tag|alert|role|user|acl_target|acl_group|xml)\\s',
);

/** How run-on-copy.sh runs a text. The first line that is no comment decides. */
export function formOf(text: string): 'program' | 'crm-show' | 'crm-shell' | 'sh' {
  if (text.startsWith('#!')) return 'program';
  const first = text.replace(/^\s*#.*/gm, '').trimStart();
  if (/^configure\s/.test(first)) return 'crm-shell';
  return crmElements.test(first) ? 'crm-show' : 'sh';
}

/**
 * crm 4.4 prints lab's defaults for operations as XML, because their set has a score, and then cannot load this XML.
 * The result has the same number of lines, because the errors of crm name lines.
 */
const loadable = (shown: string) =>
  shown.replace(/^xml <meta_attributes id="op-options"[^]*?<\/meta_attributes>/m, (xml) => {
    const pairs = [...xml.matchAll(/ name="([^"]*)" value=("[^"]*")/g)].map(
      ([, name = '', value = '']) => `${name}=${value}`,
    );
    return `op_defaults op-options: ${pairs.join(' ')}${xml.replace(/[^\n]/g, '')}`;
  });

/** The ways to the wanted `<configuration>` of a file with commands. */
export interface UsersCommands {
  /** Reads it in the first guest. Undefined if the commands have not run yet. @throws BadInput */
  wanted(guest: Reader): Promise<string | undefined>;
  /** The change that runs the commands. */
  readonly run: Change;
  /** Runs the commands for a dry run. @returns the configuration, or why the commands failed @throws BadInput */
  tryOut(run: RunIsolated): Promise<string | CommandFailed>;
}

/** @throws BadInput if the text names a fence device outside the lab */
export function usersCommands(lab: Lab, agents: readonly FenceAgent[]): UsersCommands {
  const text = usersText(lab);
  assertStaysInside(lab, text);
  const { name: guest, setup } = firstGuest(lab);
  const copy = copyFor(lab, agents);
  const onCopy = sh(runOnCopy, formOf(text), pcsOnCopy, crmResourceOnCopy, ...asUsersProgram('env'));
  const argv: Argv = ['unshare', '--mount', ...onCopy];
  const input = `${copy.replace(/\n */g, '')}\n${formOf(text) === 'crm-show' ? loadable(text) : text}`;
  // The commands may load a file that `setup` copies.
  const loaded = (setup?.files ?? []).filter(({ to }) => text.includes(basename(to)));
  const digest = hash('sha256', input + loaded.map(({ from }) => from.digest()).join(''));
  const firstLine = `<!-- ${digest} -->\n`;
  const wantedIn = (result: string) => usersConfiguration(lab, agents, addedTo(copy, result, fileNameOf(lab)));
  const failureOf = ({ code, stderr }: Ran) =>
    new CommandFailed({ host: guest, argv: [`the commands in ${fileNameOf(lab)}`], code, stderr });
  const act = async (host: Host) => {
    const ran = await guardingCluster(host, lab, () => host.run(argv, { input, timeoutMs }));
    // Not CommandFailed, because the engine would run the commands again.
    if (ran.code !== 0) throw new Refused(failureOf(ran).message, hintFor(ran));
    // A result that lab refuses is not kept.
    wantedIn(ran.stdout);
    await host.writeFile(resultPath, Buffer.from(firstLine + ran.stdout.replace(/^<\?xml.*\n/, '')), 0o600);
  };
  return {
    async wanted(reader) {
      const result = textOf(await reader.readFile(resultPath));
      return result?.startsWith(firstLine) ? wantedIn(result) : undefined;
    },
    run: { is: 'act', says: `run the commands in ${fileNameOf(lab)} on a copy of the configuration`, act },
    async tryOut(run) {
      const ran = await run(argv, input);
      return ran.code === 0 ? wantedIn(ran.stdout) : failureOf(ran);
    },
  };
}

function assertStaysInside(lab: Lab, text: string): void {
  const complaints = devicesInCommands(text).flatMap((device) => {
    const message = whyOutside(lab, device);
    const place = placeAt(text, device.start, fileNameOf(lab));
    return message === undefined ? [] : [{ place, message, hint: replaceInXml }];
  });
  if (complaints.length > 0) throw new BadInput(complaints);
}

function hintFor({ stderr }: Ran): string {
  const [, program] = /\b(pcs|crm): (?:command )?not found/.exec(stderr) ?? [];
  if (program) return `write in lab.yaml: setup: {packages: [${program === 'crm' ? 'crmsh' : 'pcs'}]}`;
  return (
    'the cluster is as before. The commands run on a copy of the configuration, which has only the resources of lab, ' +
    'and in which nothing starts. Correct the file, then run lab up'
  );
}

/** The CIB that the commands get. It has no cluster properties, so each property in the result is the user's. */
function copyFor(lab: Lab, agents: readonly FenceAgent[]): string {
  const nodes = lab.guests.map(({ name, nodeId }) => element('node', { id: nodeId, uname: name }));
  const withNodes = element('configuration', {}, [element('nodes', {}, nodes)]);
  const all = combinedConfiguration(asText(configurationOf(cibFile.text)), withNodes, configurationOfLab(lab, agents));
  const { attributes } = parseXml(cibFile.text, 'cib', cibFile.path);
  return element('cib', attributes, [all.replace(/<crm_config>[^]*<\/crm_config>/, '<crm_config/>'), '<status/>']);
}

/** Writes an element. Its attributes are sorted, because crm changes their order. */
const asText = (at: Element, keeps: (child: Element) => boolean = () => true): string =>
  element(
    at.name,
    Object.fromEntries(Object.entries(at.attributes).toSorted()),
    children(at).flatMap((child) => (keeps(child) ? asText(child, keeps) : [])),
  );

/**
 * The `<configuration>` with what the commands added to the copy, or changed there.
 * @throws BadInput if they removed something of lab
 */
function addedTo(copy: string, result: string, file: string): string {
  const root = configurationOf(result);
  const sections = children(configurationOf(copy));
  const ofLab = sections.filter(({ name }) => !/^(nodes|op_defaults)$/.test(name)).flatMap((one) => children(one));
  const ids = new Set(within(root).map(({ attributes }) => attributes.id));
  const removed = ofLab.find(({ attributes }) => !ids.has(attributes.id))?.attributes.id;
  if (removed !== undefined)
    throw badInput(file, `the commands remove ${removed}, which lab makes itself`, 'remove that command');
  const unchanged = new Set(sections.flatMap((section) => children(section)).map((one) => asText(one)));
  const defaults = within(configurationOf(cibFile.text)).filter(({ attributes }) => attributes.name === 'timeout');
  for (const pair of defaults) unchanged.add(asText(pair));
  return asText(root, (child) => !unchanged.has(asText(child)));
}

/**
 * Runs the commands. They can still reach the running cluster, for example with ssh. The cluster gets its earlier
 * configuration back if they give it a fence device outside the lab.
 * @throws BadInput
 */
async function guardingCluster(host: Host, lab: Lab, run: () => Promise<Ran>): Promise<Ran> {
  const read = async () => {
    const { code, stdout } = await host.read(['cibadmin', '-Q']);
    return configurationOf(code === 0 ? stdout : '<cib/>');
  };
  const before = await read();
  const ran = await run();
  const known = devicesOutside(lab, before).map(({ why }) => why);
  const outside = devicesOutside(lab, await read()).find(({ why }) => !known.includes(why));
  if (!outside) return ran;
  await mustRun(host, ['cibadmin', '-o', 'configuration', '--replace', '--xml-pipe'], { input: asText(before) });
  const hint = `the cluster has its earlier configuration again. Now ${replaceInXml}`;
  throw badInput(fileNameOf(lab), outside.why, hint);
}
