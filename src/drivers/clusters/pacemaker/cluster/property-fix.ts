import { getPrimaryGuest, type Lab } from '../../../../config/lab.ts';
import { labUp } from '../../../../model/hint.ts';
import { createCommandFix, type Fix } from '../../../checks/check.ts';
import type { DisablingSetting } from '../../view.ts';
import { findResourceFileProperty } from '../resource-file/scan.ts';

/**
 * Returns the fix that gives a cluster property another value. `lab up` keeps a value that was set in the cluster,
 * unless the resource file sets a different one. The fix is then to edit that file.
 * @param name - the name that is in effect
 * @param where - the node on which to run the command
 */
export function createPropertyFix(lab: Lab, name: string, value: string, where = getPrimaryGuest(lab).name): Fix {
  const inFile = findResourceFileProperty(lab, name);
  if (lab.resources && inFile && inFile.value.toLowerCase() !== value)
    return { message: `apply ${lab.resources.name} once it sets ${inFile.name} to ${value}`, command: labUp };
  return createCommandFix(`set ${name} to ${value}`, where, ['crm_attribute', '--name', name, '--update', value]);
}

/** Returns the fix for a setting that disables fencing or failover. */
export function createRevertFix(lab: Lab, { node, revert }: DisablingSetting, where: string): Fix {
  if (node === undefined) return createPropertyFix(lab, revert.name, revert.value, where);
  const argv = ['crm_attribute', '--node', node, '--name', revert.name, '--delete'] as const;
  return createCommandFix('revert this setting', where, argv);
}
