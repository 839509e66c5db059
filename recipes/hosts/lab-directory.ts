import type { LabOnHost } from '../../src/config/lab.ts';
import { hostPaths } from '../../src/config/paths.ts';
import { driversFor } from '../../src/drivers/index.ts';
import { markLine } from '../../src/formats/seal.ts';
import { $, type Change } from '../../src/model/change.ts';
import { Refused } from '../../src/model/errors.ts';
import type { Readers, Step } from '../../src/model/step.ts';
import { claimed } from '../../src/steps/claims.ts';
import { ownFile } from '../../src/steps/own-file.ts';
import type { Recipe } from '../../src/steps/recipe.ts';
import { step } from '../../src/steps/step.ts';

/** Adds the steps for lab's own directory on the host. @returns the step that reserves what the lab occupies */
export function addLabDirectory(recipe: Recipe, lab: LabOnHost, ready: Step): Step {
  const on = lab.host.name;
  const paths = hostPaths(lab);

  const directory = { id: '0.state', title: 'Make a private directory for the lab', on, after: [ready] };
  const state = recipe.add(step(directory, (readers) => privateDirectory(readers, paths.state)));

  const reserve = { id: '0.claims', title: 'Reserve names, addresses and files for this lab', on, after: [state] };
  const claims = recipe.add(claimed(reserve, lab, driversFor(lab).fencing.claims(lab)));

  // The mark is the first line. So lab removes a byte order mark of lab.yaml, which would be in the middle of the text.
  const text = `${markLine(lab.name)}\n${lab.source.replace(/^\uFEFF/, '').replace(/\n?$/, '\n')}`;
  const copy = { id: '0.lab', title: `Copy lab.yaml to ${on}, for lab destroy`, on, after: [state] };
  recipe.add(ownFile(copy, lab, { path: paths.lab, mode: 0o600, text }));

  return claims;
}

async function privateDirectory({ host }: Readers, path: string): Promise<readonly Change[]> {
  const stat = await host.stat(path);
  if (!stat) return [$`install -d -m 0700 ${path}`];
  if (stat.kind !== 'directory') throw new Refused(`${path} is a ${stat.kind}, not a directory`, 'move it away');
  return stat.mode === 0o700 ? [] : [$`chmod 0700 ${path}`];
}
