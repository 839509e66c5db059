import { createHash } from 'node:crypto';
import { children, type Element, element, parseXml } from '../../../formats/xml.ts';
import { isSecret, type Lab } from '../../../lab/lab.ts';
import { certain } from '../../../model/certain.ts';
import { type Change, note, textOf, wait } from '../../../model/change.ts';
import { BadInput, badInput, CommandFailed, type Complaint, placeAt, Refused } from '../../../model/errors.ts';
import type { Host } from '../../../model/host.ts';
import { mustRun } from '../../../model/must-run.ts';
import type { Step } from '../../../model/step.ts';
import { type Slot, step } from '../../../steps/step.ts';
import type { FenceAgent } from '../../fencing/fencing-driver.ts';
import {
  apply,
  configuration,
  configurationOf,
  elementsIn,
  configure,
  isFalse,
  missingFromCib,
  property,
  readCib,
  valuesIn,
  within,
} from './cib.ts';
import type { ResourceSteps } from '../cluster-steps.ts';
import { crmMon, isIdle, settled, startedAgain } from './crm-mon.ts';
import { deadtime, isLarge } from './large-cluster.ts';
import {
  fenceDeviceOf,
  devicesInCommands,
  devicesOutside,
  replacement,
  setsOfReplaced,
  whyOutside,
} from './users-devices.ts';
import { storageIds, wantedFencing, wantedStorage } from './wanted-resources.ts';

const fileNameOf = ({ resources }: Lab) => certain(resources, 'cluster.resources').name;

/** Applies the user's file, which contains a `<configuration>` or commands, and waits for its resources. @throws BadInput */
export function resourceSteps(lab: Lab, agents: readonly FenceAgent[]): ResourceSteps | undefined {
  const text = usersText(lab);
  if (text.trim() === '') return undefined;
  const wanted = isXml(text) ? usersConfiguration(lab, agents) : undefined;
  const changes = wanted === undefined ? usersCommands(lab, agents) : missingOf(lab, wanted);
  const title = `Apply ${fileNameOf(lab)}`;
  return {
    apply: (slot) => step({ ...slot, title, foreseen: changes() }, async ({ host }) => changes(await readCib(host))),
    started: (slot) => started(slot, wanted),
  };
}

/** Returns the changes that a cluster still needs. @param cib output of `cibadmin -Q`. Default: the cluster is empty */
type Missing = (cib?: string) => readonly Change[];

/** The hints for a fence device outside the lab. lab replaces devices only in XML, because a script can keep a password anywhere. */
const replaceIt = 'to get a device of lab instead, write in lab.yaml: fencing: {replace: true}';
const replaceInXml =
  'remove the device. Or use the XML of the cluster as this file (pcs cluster cib, or cibadmin -Q), and write in lab.yaml: fencing: {replace: true}';

/**
 * lab runs the commands again when the file has changed. The cluster remembers a digest of the file.
 * @throws BadInput if the commands name a fence device outside the lab
 */
function usersCommands(lab: Lab, agents: readonly FenceAgent[]): Missing {
  const complaints = devicesInCommands(usersText(lab)).flatMap((device) => {
    const message = whyOutside(lab, device);
    const place = placeAt(usersText(lab), device.start, lab.resources?.name ?? '');
    return message === undefined ? [] : [{ place, message, hint: replaceInXml }];
  });
  if (complaints.length > 0) throw new BadInput(complaints);
  const digest = createHash('sha256').update(usersText(lab)).digest('hex');
  const says = `run the commands in ${fileNameOf(lab)}`;
  const run = { is: 'act', says, act: (host: Host) => runAll(host, lab, agents) } as const;
  const changes = [run, settled, configure(configuration({ 'lab-resources': digest }))];
  return (cib = '<cib/>') => (property(valuesIn(cib), 'lab-resources') === digest ? [] : changes);
}

/**
 * Runs the commands. The cluster gets back its configuration if they fail, damage the fencing or the shared disk, or make a fence device outside the
 * lab that their text did not show.
 */
async function runAll(host: Host, lab: Lab, agents: readonly FenceAgent[]): Promise<void> {
  const cibadmin = ['cibadmin', '-o', 'configuration'] as const;
  const before = await mustRun(host, [...cibadmin, '-Q']);
  const argv = [`the commands in ${fileNameOf(lab)}`];
  // A file, because everybody can see the arguments of a process, and the text may contain a password. It is not in /run, because no program can
  // start there (noexec).
  const path = '/var/lib/cluster-lab/resources';
  await host.writeFile(path, Buffer.from(usersText(lab)), 0o700);
  const program = usersText(lab).startsWith('#!') ? ([path] as const) : (['sh', '-e', path] as const);
  const { code, stdout, stderr } = await host.run(program, { timeoutMs: 1_800_000 });
  const cib = await readCib(host);
  const needed = [wantedFencing(lab, agents, cib), ...(lab.storage ? [wantedStorage(lab, lab.storage)] : [])];
  const [damage] = needed.flatMap((wanted) => missingFromCib(cib, wanted));
  const earlier = devicesOutside(lab, parseXml(before.stdout, 'configuration', 'cibadmin -Q'));
  const outside = devicesOutside(lab, configurationOf(cib)).find(({ why }) => !earlier.some((one) => one.why === why));
  if (code === 0 && damage === undefined && outside === undefined) return;
  await mustRun(host, [...cibadmin, '--replace', '--xml-pipe'], { input: before.stdout });
  if (outside !== undefined) {
    const hint = `the commands have run, and the cluster has its earlier configuration again. Now ${replaceInXml}`;
    throw badInput(fileNameOf(lab), outside.why, hint);
  }
  const hint =
    'the cluster has its earlier configuration again. Correct the file, then run lab up: all commands run again, so each must also work if its resource exists (pcs resource config ID || pcs resource create ID …)';
  if (code !== 0) throw new CommandFailed({ host: host.name, argv, code, stderr: stderr || stdout, hint });
  throw new Refused(
    `${argv.join(' ')} remove what the fencing or the shared disk needs: ${certain(damage, 'the damage')}`,
    hint,
  );
}

/**
 * Waits until each resource of the user's file runs, or has failed. A resource that its configuration keeps off has not failed. If the file has
 * commands, lab does not know what they made, and waits for all resources of the cluster.
 * @param wanted the `<configuration>` of the file. Undefined if the file has commands
 */
function started(slot: Slot, wanted: string | undefined): Step {
  const { on } = slot;
  // A resource may take as long as its own timeout. If it fails again, lab does not wait any more (`lasts`).
  const settle = { timeoutMs: 600_000, lasts: true, hint: `look at: lab ssh ${on} -- crm_mon -1rf` } as const;
  const inFile = wanted === undefined ? undefined : elementsIn(wanted);
  const title = 'Wait for your own resources to start';
  return step({ ...slot, title, settle }, async ({ host }) => {
    const [cib, isSettled] = await Promise.all([readCib(host), isIdle(host)]);
    const configured = within(configurationOf(cib));
    // A part of a bundle, such as web-podman-0, has no element of its own. So lab cannot tell whether the file made it.
    const mayBeInFile = (id: string) =>
      !inFile || inFile.includes(id) || !configured.some(({ attributes }) => attributes.id === id);
    const state = await crmMon(host);
    const { broken = [], resting = [], failed: reasons = [] } = state ?? {};
    if (!isSettled) return [wait(['the cluster is still starting or stopping resources', ...reasons].join('; '))];
    const failed = broken.filter(mayBeInFile);
    if (failed.length > 0) return startedAgain(state, failed);
    return resting.filter(mayBeInFile).map((id) => note(`${id} does not run, and did not fail. ${whatBinds(id, cib)}`));
  });
}

/** Lists the constraints and settings that may keep a resource off, also those of its group or clone. */
function whatBinds(id: string, cib: string): string {
  const all = within(parseXml(cib, 'cib', 'cibadmin -Q'));
  const resources = children(all.find(({ name }) => name === 'resources'));
  const own = resources.map(within).find((elements) => elements.some((at) => at.attributes.id === id)) ?? [];
  const ids = own.map((at) => at.attributes.id);
  const settings = own.filter((at) => /^(utilization|is-managed|target-role)$/.test(at.attributes.name ?? at.name));
  const constraints = all.filter(({ attributes: { rsc, then } }) => ids.includes(rsc ?? then ?? ''));
  const found = [...constraints, ...settings].map(({ name, attributes }) => element(name, attributes));
  return found.length === 0 ? '' : `The cluster has ${found.join(', ')}`;
}

/** The text of the file that `cluster.resources` names. @throws BadInput if lab cannot read it */
const usersText = ({ resources }: Lab): string => textOf(resources?.read()) ?? '';

/** Whether the file has XML, and no commands. */
const isXml = (text: string) => text.trimStart().startsWith('<');

/** The `<configuration>` of the user's file. The file may be a whole `<cib>`, as `pcs cluster cib` prints it. @throws BadInput */
function configurationIn(text: string, file: string): Element {
  const root = parseXml(text, ['configuration', 'cib'], file);
  const [found] = root.name === 'cib' ? children(root, 'configuration') : [root];
  if (found) return found;
  throw new BadInput([{ place: placeAt(text, root.start, file), message: 'found a <cib> without a <configuration>' }]);
}

/** Properties that Pacemaker or lab sets. lab skips them in the user's file, because an exported configuration contains them. */
const automatic = /^(dc-version|cluster-infrastructure|cluster-name|have-watchdog|last-lrm-refresh|lab-\w+|standby)$/;

/** The ids of the resources for the shared disk, if the guests are containers. Empty for machines. */
const storageOfMachines = ({ firstHost }: Lab): readonly string[] =>
  firstHost.sharesKernel ? Object.values(storageIds).map((id) => `${id}-clone`) : [];

const useMachines = 'remove this line, or use machines: lab up --hypervisor kvm';

/**
 * Removes three things from the user's `<configuration>`: nodes that are not guests, properties that Pacemaker sets, and elements that lab made. An
 * exported file contains them, and would bring former guests back. Refuses or replaces the fence devices outside the lab.
 * @returns the XML of the `<configuration>` to apply
 * @throws BadInput
 */
function usersConfiguration(lab: Lab, agents: readonly FenceAgent[]): string {
  const text = usersText(lab);
  const file = lab.resources?.name ?? '';
  const root = configurationIn(text, file);
  const all = within(root);
  const isStranger = ({ name, attributes: { type, uname } }: Element) =>
    name === 'node' && type !== 'remote' && !lab.guests.some((guest) => guest.name === uname);
  const strangers = all.filter(isStranger).map(({ attributes }) => attributes.uname);
  // In an exported file, the properties lab-fencing and lab-storage list the elements that lab made.
  const madeByLab = all.flatMap(({ attributes: { name = '', value = '' } }) =>
    /^lab-(fencing|storage)$/.test(name) ? value.split(' ') : [],
  );
  const idsOfLab = new Map(elementsIn(wantedFencing(lab, agents)).map((id) => [id, 'choose another id']));
  for (const id of lab.storage ? elementsIn(wantedStorage(lab, lab.storage)) : [])
    idsOfLab.set(id, 'your resources can use that of lab: remove this one; or write storage: none in lab.yaml');
  const lacking = storageOfMachines(lab).filter((id) => !all.some(({ attributes }) => attributes.id === id));
  const unused = lab.fencing.replace ? setsOfReplaced(lab, root) : [];
  const complaints: Complaint[] = [];
  const write = (at: Element): string | undefined => {
    const { id = '', name = '', value } = at.attributes;
    if (isStranger(at) || automatic.test(name) || madeByLab.includes(id) || unused.includes(at)) return undefined;
    // With this property, Pacemaker ends on each node on which sbd does not run.
    if (name === 'stonith-watchdog-timeout' && !lab.cluster.tieBreaker) return undefined;
    // A file that was exported from a small cluster has a dc-deadtime that lab changes in a large one.
    if (isLarge(lab) && name === 'dc-deadtime' && value === deadtime.small) return undefined;
    const complain = (message: string, hint?: string) =>
      complaints.push({ place: placeAt(text, at.start, file), message, hint });
    const stranger = Object.values(at.attributes).find((one) => strangers.includes(one));
    if (stranger) complain(`found the node ${stranger}, expected a guest of lab.yaml`);
    if (idsOfLab.has(id)) complain(`found ${id}, which lab makes itself`, idsOfLab.get(id));
    if (lab.storage && name === 'stonith-enabled' && isFalse(value))
      complain('found fencing switched off, which the shared disk needs', 'remove this line, or write storage: none');
    const absent = Object.values(at.attributes).find((one) => lacking.includes(one));
    if (absent)
      complain(`found ${absent}, which containers lack: they share a directory, and mount no disk`, useMachines);
    const device = fenceDeviceOf(root, at);
    const outside = device && whyOutside(lab, device);
    if (!device || outside === undefined) return element(at.name, at.attributes, children(at).map(write));
    const own = lab.fencing.replace ? replacement(lab, agents, device) : { message: outside, hint: replaceIt };
    if (typeof own === 'string') return own;
    complain(own.message, own.hint);
    return undefined;
  };
  const wanted = write(root) ?? '';
  if (complaints.length > 0) throw new BadInput(complaints);
  return wanted;
}

/** The changes that apply the `<configuration>` of the user's file. */
function missingOf(lab: Lab, wanted: string): Missing {
  const secret = (lab.resources && isSecret(lab.resources)) || undefined;
  return (cib) => {
    const missing = apply('resources', wanted, cib, secret);
    return missing.length === 0 ? [] : [...missing, settled];
  };
}
