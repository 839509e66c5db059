import type { Lab } from '../../../../config/lab.ts';
import { filterLabToNodes } from '../../../../config/nodes.ts';
import { listPropertyNames } from '../cluster/property-names.ts';
import { fencingChecksumProperty } from '../fencing/checksum.ts';
import { type UserFenceDevice, parseScriptFenceDevices, listFenceTargets } from '../fencing/user-devices.ts';

/**
 * Returns the content of the `cluster.resources` file, or an empty string if there is none.
 * @throws InvalidInputError if the file cannot be read
 */
export const getResourceFileText = ({ resources }: Lab): string => resources?.text() ?? '';

/** Matches comments in XML, in crm syntax and in scripts. Stopping at the next `<!--` keeps the search linear. */
const commentPattern = /<!--(?:(?!<!--)[^])*?-->|^[ \t]*#.*/gm;

const stripComments = (text: string) => text.replace(commentPattern, '');

/** Replaces comments with spaces, preserving offsets. */
export const blankResourceFileComments = (text: string): string =>
  text.replace(commentPattern, (comment) => ' '.repeat(comment.length));

/** Whether a setting appears in the user's file, outside comments. A cluster property may have any of its names. */
export function isMentionedInResourceFile(lab: Lab, setting: string): boolean {
  const text = stripComments(getResourceFileText(lab));
  return listPropertyNames(setting).some((name) => text.includes(name));
}

/** Returns the name and value with which the user's file sets a cluster property, outside comments. */
export function findResourceFileProperty(lab: Lab, property: string): { name: string; value: string } | undefined {
  const text = stripComments(getResourceFileText(lab));
  for (const name of listPropertyNames(property)) {
    const nvpair = new RegExp(`<nvpair\\s[^<>]*\\bname=["']${name}["'][^<>]*>`).exec(text)?.[0];
    const assignment = nvpair ? /\svalue=["']([^"']*)/.exec(nvpair) : new RegExp(`\\s${name}=["']?(\\w*)`).exec(text);
    if (assignment) return { name, value: assignment[1] ?? '' };
  }
  return undefined;
}

/**
 * Lists the resource IDs that the user's file defines. Empty for an export from a lab, which includes lab's IDs.
 */
export function listUserResourceIds(lab: Lab): readonly string[] {
  const text = stripComments(getResourceFileText(lab));
  if (text.includes(fencingChecksumProperty)) return [];
  const inXml = /<(?:primitive|group|clone|master|bundle)\s[^<>]*?\bid=["']([^"']+)/g;
  const inCommands = /\b(?:primitive|(?:resource|stonith)\s+create)\s+([\w.-]+)\s/g;
  return [...text.matchAll(inXml), ...text.matchAll(inCommands)].map(([, id = '']) => id);
}

/**
 * Whether the user's file is a complete cluster configuration, meaning that it is a CIB export or defines a fence
 * device. lab adds nothing to such a file that would mask its gaps. A file that relies on lab's fencing does not
 * count as complete.
 */
export function hasCompleteClusterConfig(lab: Lab): boolean {
  const text = stripComments(getResourceFileText(lab));
  if (text.includes(fencingChecksumProperty)) return false;
  if (/^\s*(<\?xml[^>]*>\s*)?<cib[\s>]/.test(text)) return true;
  const nodes = filterLabToNodes(lab);
  const devices = parseScriptFenceDevices(text);
  const words = new Set(text.split(/[^\w-]+/));
  const isManagedReference = (id: string) =>
    words.has(id) && ![...devices.map((device) => device.id), ...listUserResourceIds(lab)].includes(id);
  const isForRemoteNode = (device: UserFenceDevice) =>
    words.has('remote') && listFenceTargets(nodes, device).length === 0;
  return !devices.every(isForRemoteNode) && !nodes.guests.some(({ name }) => isManagedReference(`fence-${name}`));
}

/** Whether lab creates fence devices. The shared disk needs them, as it is mounted before the file is applied. */
export const usesManagedFencing = (lab: Lab): boolean =>
  lab.cluster.stack !== 'none' && (lab.storage !== undefined || !hasCompleteClusterConfig(lab));
