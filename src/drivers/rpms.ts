import type { Task } from '../model/step.ts';
import { requireCondition } from '../steps/task.ts';
import { getDebianPackageName, type PackageSpec } from '../steps/package-names.ts';
import { advise, verbatim } from '../model/hint.ts';

/**
 * Requires RPM packages to be installed. On these legacy systems, lab only prints the install command.
 * @param names - RPM names, which `getDebianPackageName` returns unchanged
 */
export function requireRpmPackages(title: string, names: readonly PackageSpec[]): Task {
  return requireCondition(title, async ({ host }) => {
    const { code, stdout } = await host.read(['rpm', '-q', ...names.map(getDebianPackageName)]);
    if (code === 127) {
      return {
        message: `rpm not found on ${host.name}: the xm toolstack requires a legacy host such as RHEL 5`,
        hint: 'on a modern dom0, remove the "toolstack" key from lab.yaml to use xl',
      };
    }
    const isMissing = (name: string) => stdout.includes(`package ${name} is not installed\n`);
    const missing = names.map(getDebianPackageName).filter(isMissing).join(' ');
    if (missing === '') return undefined;
    return {
      message: `missing packages on ${host.name}: ${missing}`,
      hint: advise('to install them, run this on the host: ', verbatim(`yum install ${missing}`)),
    };
  });
}
