import { hash } from 'node:crypto';
import { basename } from 'node:path';
import {
  getChildElements,
  type Element,
  renderXmlElement,
  parseXml,
  listSelfAndDescendants,
} from '../../../../formats/xml.ts';
import { getPrimaryGuest, type Lab } from '../../../../config/lab.ts';
import { wrapUserProgramArgv } from '../../../../util/user-program.ts';
import { type Change, decodeText } from '../../../../model/change.ts';
import { InvalidInputError, invalidInput } from '../../../../model/errors.ts';
import type { Host, CommandResult, HostReader } from '../../../../model/host.ts';
import { buildIsolatedArgv } from '../../../../util/isolated.ts';
import { createLocator } from '../../../../util/locator.ts';
import { sh } from '../../../../model/sh.ts';
import type { IsolatedCommandRunner } from '../../../../model/step.ts';
import type { FenceAgent } from '../../../fencing/fencing-driver.ts';
import { initialCibFile, parseCibConfiguration, mergeCibConfigurations } from '../cib.ts';
import { detectResourceFileFormat, assertHasCommands, assertIsScript } from './format.ts';
import { describeTranslations, translateScriptProperties } from './portable-properties.ts';
import { assertNoRemovedProperties } from './removed-properties.ts';
import { type ReplacedDevicesSummary, summarizeReplacedDevices } from '../fencing/replaced-devices.ts';
import runOnCibCopyScript from './run-on-cib-copy.sh';
import { assertNoJoinedArguments, prepareScriptLaunch } from './script.ts';
import { validateScriptRun } from './script-log.ts';
import scriptTraps from './script-traps.bash';
import standIn from './stand-in.sh';
import { restoreNonAsciiCharacters } from './stored-values.ts';
import { parseScriptFenceDevices, describeExternalDeviceRisk } from '../fencing/user-devices.ts';
import {
  parseUserConfiguration,
  getResourceFileName,
  replaceDeviceHint,
  renderUserConfiguration,
} from './user-configuration.ts';
import { renderManagedCibConfig } from './desired-resources.ts';
import { getResourceFileText } from './scan.ts';
import { assertVirtualIpsUnused } from './virtual-ips.ts';
import { runToExit } from '../../../../util/run-or-throw.ts';
import { advise, labUp, type Hint } from '../../../../model/hint.ts';

/*
 * Every resource file format is first converted to a CIB. Commands run against a scratch CIB that contains only
 * what lab creates, so they always start from the same state. They are isolated and cannot reach the live cluster.
 * Whatever they add to the scratch CIB is then treated like an XML resource file.
 */

/** Where the first guest caches the commands' `LoadedResourceFile`, along with a digest of their input. */
const resultPath = '/var/lib/cluster-lab/resources.json';

const timeoutMs = 1_800_000;

/**
 * Works around crm 4.4, which prints lab's operation defaults as XML (because the set has a score) and then cannot
 * load that XML. The line count is preserved, because crm's errors refer to line numbers.
 */
const fixCrmShowOutput = (output: string) =>
  output.replace(/^xml <meta_attributes id="op-options"[^]*?<\/meta_attributes>/m, (xml) => {
    const pairs = [...xml.matchAll(/ name="([^"]*)" value=("[^"]*")/g)].map(
      ([, name = '', value = '']) => `${name}=${value}`,
    );
    return `op_defaults op-options: ${pairs.join(' ')}${xml.replace(/[^\n]/g, '')}`;
  });

/** A resource file, adapted to the lab. Cached as JSON on the first guest. */
export interface LoadedResourceFile {
  /** The `<configuration>` to apply. */
  readonly configuration: string;
  readonly replaced: ReplacedDevicesSummary;
  /** The first few words of each skipped command. */
  readonly skipped: readonly string[];
  /** The cluster properties that were respelled for the guests' Pacemaker. Older versions of lab did not. */
  readonly translated?: readonly string[];
  /** Set if every command was checked. lab 1.2.0 checked only the script's exit code. */
  readonly isVerified?: true;
}

/** Provides a resource file's content, whatever its format. */
export interface ResourceFileSource {
  /** Set for XML files, which can be loaded without a guest. */
  readonly known?: LoadedResourceFile;
  /** Reads the content from the first guest. Returns undefined if the commands have not run yet. */
  read(guest: HostReader): Promise<LoadedResourceFile | undefined>;
  readonly commands?: {
    /** The change that runs the commands. */
    readonly run: Change;
    /**
     * Runs the commands for a dry run.
     * @throws InvalidInputError if their result is invalid
     * @throws RefusedError if they fail
     */
    dryRun(run: IsolatedCommandRunner): Promise<LoadedResourceFile>;
  };
}

/**
 * Adapts the user's configuration to the lab.
 * @param result - the `<configuration>` that the commands produced; omitted if the file is XML
 * @throws InvalidInputError
 */
function load(
  lab: Lab,
  agents: readonly FenceAgent[],
  result?: string,
  skipped: readonly string[] = [],
): LoadedResourceFile {
  const configuration = renderUserConfiguration(lab, agents, result);
  const original = parseUserConfiguration(result ?? getResourceFileText(lab), getResourceFileName(lab));
  const replaced = summarizeReplacedDevices(lab, agents, original);
  return { configuration, replaced, skipped, translated: describeTranslations(original) };
}

/**
 * Creates the source for the `cluster.resources` file.
 * @throws InvalidInputError for errors in the file that can be detected without a guest
 */
export function createResourceFileSource(lab: Lab, agents: readonly FenceAgent[]): ResourceFileSource {
  const text = getResourceFileText(lab);
  assertVirtualIpsUnused(lab, text, getResourceFileName(lab));
  if (detectResourceFileFormat(text) !== 'xml' && text.trim() !== '') return createCommandSource(lab, agents, text);
  // An empty file removes everything that the previous one defined.
  const empty = { configuration: '<configuration/>', replaced: { ids: [], hiddenMistakes: [] }, skipped: [] };
  const known = text.trim() === '' ? empty : load(lab, agents);
  return { known, read: () => Promise.resolve(known) };
}

function createCommandSource(lab: Lab, agents: readonly FenceAgent[], text: string): ResourceFileSource {
  const file = getResourceFileName(lab);
  const format = detectResourceFileFormat(text);
  const { fencing } = lab;
  const { setup } = getPrimaryGuest(lab);
  assertHasCommands(text, file);
  const isCrmSyntax = format === 'crm-show' || format === 'crm-shell';
  const installed = setup?.files.map(({ to }) => basename(to));
  assertNoJoinedArguments(text, file, isCrmSyntax);
  if (format === 'sh') assertIsScript(text, file, installed);
  assertNoRemovedProperties(text, file, isCrmSyntax);
  if (!fencing.replace) assertNoExternalDevices(lab, text);
  // crm would duplicate the nodes if their IDs in the file differ from those in the scratch CIB.
  const copy = renderScratchCib(lab, agents, format === 'crm-show' && /^node\s/m.test(text) ? [] : lab.guests);
  const { text: script, translated } = translateScriptProperties(format === 'crm-show' ? fixCrmShowOutput(text) : text);
  const launch = prepareScriptLaunch(script);
  const launcher = wrapUserProgramArgv('env', ...launch.interpreter);
  const argv = sh(
    runOnCibCopyScript,
    launch.queryLines.join(' '),
    String(fencing.replace),
    standIn,
    scriptTraps,
    ...launcher,
  );
  const cibLine = `${copy.replace(/\n */g, '')}\n`;
  const input = cibLine + launch.text;
  // The commands may load a file that `setup` copies.
  const files = (setup?.files ?? []).filter(({ to }) => text.includes(basename(to))).map(({ from }) => from.digest());
  const dependencies = [cibLine + script, files, fencing, lab.networks, lab.cluster.tieBreaker];
  const digest = hash('sha256', JSON.stringify(dependencies));
  const loadResult = (result: CommandResult): LoadedResourceFile => {
    const { cib, skipped } = validateScriptRun(file, script, result);
    const changes = extractUserChanges(copy, restoreNonAsciiCharacters(cib, script), file);
    const loaded = load(lab, agents, changes, skipped);
    return { ...loaded, translated: [...translated, ...(loaded.translated ?? [])], isVerified: true };
  };
  const act = async (host: Host) => {
    const loaded = loadResult(await runToExit(host, buildIsolatedArgv(argv), { input, timeoutMs }));
    await host.writeFile(resultPath, Buffer.from(`${digest}\n${JSON.stringify(loaded)}`), 0o600);
  };
  return {
    async read(reader) {
      const [found, json = ''] = decodeText(await reader.readFile(resultPath))?.split('\n') ?? [];
      return found === digest ? (JSON.parse(json) as LoadedResourceFile) : undefined;
    },
    commands: {
      run: { is: 'act', message: `run the commands in ${file} against a copy of the CIB`, act, isUserCommand: true },
      dryRun: async (run) => loadResult(await run(argv, input)),
    },
  };
}

function assertNoExternalDevices(lab: Lab, text: string): void {
  const locate = createLocator(text, getResourceFileName(lab));
  const diagnostics = parseScriptFenceDevices(text).flatMap((device) => {
    const message = describeExternalDeviceRisk(lab, device);
    return message === undefined ? [] : [{ place: locate(device.start), message, hint: replaceDeviceHint }];
  });
  if (diagnostics.length > 0) throw new InvalidInputError(diagnostics);
}

/**
 * Warns about a cached result that may be partial, because the script carries on after errors. The script is not
 * rerun unasked, since upgrading lab must leave a lab up to date.
 */
export function describeUnverifiedResult(lab: Lab, { isVerified }: LoadedResourceFile): readonly Hint[] {
  const text = getResourceFileText(lab);
  const format = detectResourceFileFormat(text);
  if (isVerified || (format !== 'sh' && format !== 'program')) return [];
  const exitsOnError = format === 'sh' || /^(#!.*|set) -\w*e/m.test(text);
  if (exitsOnError && !/\||&&|\bif |set \+/.test(text)) return [];
  return [
    advise(
      `${getResourceFileName(lab)} was applied by an older version of lab, which could miss failed commands; `,
      'to check it, add a blank line at its end, then run: ',
      labUp,
    ),
  ];
}

/** Renders the CIB that the commands run against. It has no properties, so any in the result are the user's. */
function renderScratchCib(lab: Lab, agents: readonly FenceAgent[], guests: Lab['guests']): string {
  const nodes = guests.map(({ name, nodeId }) => renderXmlElement('node', { id: nodeId, uname: name }));
  const withNodes = renderXmlElement('configuration', {}, [renderXmlElement('nodes', {}, nodes)]);
  const all = mergeCibConfigurations(
    serialize(parseCibConfiguration(initialCibFile.text)),
    withNodes,
    renderManagedCibConfig(lab, agents),
  );
  const { attributes } = parseXml(initialCibFile.text, 'cib', initialCibFile.path);
  return renderXmlElement('cib', attributes, [
    all.replace(/<crm_config>[^]*<\/crm_config>/, '<crm_config/>'),
    '<status/>',
  ]);
}

/** Serialises an element with its attributes sorted, because crm reorders them. */
const serialize = (item: Element, shouldKeep: (child: Element) => boolean = () => true): string =>
  renderXmlElement(
    item.name,
    Object.fromEntries(Object.entries(item.attributes).toSorted()),
    getChildElements(item).flatMap((child) => (shouldKeep(child) ? serialize(child, shouldKeep) : [])),
  );

/**
 * Returns a `<configuration>` with everything that the commands added to or changed in the scratch CIB.
 * @throws InvalidInputError if they removed an element that lab manages
 */
function extractUserChanges(copy: string, result: string, file: string): string {
  const root = parseCibConfiguration(result);
  const sections = getChildElements(parseCibConfiguration(copy));
  const managed = sections
    .filter(({ name }) => !/^(nodes|op_defaults)$/.test(name))
    .flatMap((item) => getChildElements(item));
  const ids = new Set(listSelfAndDescendants(root).map(({ attributes }) => attributes.id));
  const removed = managed.find(({ attributes }) => !ids.has(attributes.id))?.attributes.id;
  if (removed !== undefined)
    throw invalidInput(
      file,
      `a command in this file removes ${removed}, which is managed by lab`,
      'remove that command',
    );
  const unchanged = new Set(sections.flatMap((section) => getChildElements(section)).map((item) => serialize(item)));
  const defaults = listSelfAndDescendants(parseCibConfiguration(initialCibFile.text)).filter(
    ({ attributes }) => attributes.name === 'timeout',
  );
  for (const pair of defaults) unchanged.add(serialize(pair));
  return serialize(root, (child) => !unchanged.has(serialize(child)));
}
