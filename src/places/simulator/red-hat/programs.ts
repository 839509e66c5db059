import { type ProgramHandler, succeed } from '../call.ts';
import { fenceXvm } from '../fence-xvm.ts';
import type { FileTree } from '../file-tree.ts';
import { allowedPrograms } from './allow-list.ts';
import { chkconfig } from './chkconfig.ts';
import { ccsConfigValidate, ccsTool, cmanTool, fenceNodeProgram } from './cman-tools.ts';
import { groupTool } from './fence-domain.ts';
import { redHatMkfsGfs2 } from './gfs2-mkfs.ts';
import { sfdisk } from './image-programs.ts';
import { redHatIp } from './ip.ts';
import { mkqdisk, redHatBlkid } from './quorum-disk.ts';
import { processPrograms } from './processes.ts';
import { readRhelMajorVersion } from './release.ts';
import { hasRpm, rpm, rhel5RpmByProgram, rhel6RpmByProgram } from './rpms.ts';
import { serviceProgram } from './service.ts';
import { ss } from './ss.ts';
import { virtInstall } from './virt-install.ts';
import { fenceXvmd } from './xvmd.ts';
import { cman2FenceXvm } from './xvm.ts';
import { xm } from './xm.ts';

/** Programs that are specific to Red Hat, or that it ships in an older version. */
const rhel5Programs: Readonly<Record<string, ProgramHandler>> = {
  ...processPrograms,
  blkid: redHatBlkid,
  ccs_tool: ccsTool,
  chkconfig,
  cman_tool: cmanTool,
  fence_node: fenceNodeProgram,
  fence_xvm: cman2FenceXvm,
  fence_xvmd: fenceXvmd,
  group_tool: groupTool,
  ip: redHatIp,
  // No rules are loaded.
  'iptables-save': () => succeed(),
  'mkfs.gfs2': redHatMkfsGfs2,
  mkqdisk,
  rpm,
  service: serviceProgram,
  sfdisk,
  ss,
  'virt-install': virtInstall,
  xm,
};

/** RHEL 6 adds ccs_config_validate and uses fence-virt's fence_xvm. */
const rhel6Programs: Readonly<Record<string, ProgramHandler>> = {
  ...rhel5Programs,
  ccs_config_validate: ccsConfigValidate,
  fence_xvm: fenceXvm,
};

/** Returns a program's handler on a Red Hat machine, falling back to the `common` programs. */
export function findRedHatHandler(
  tree: FileTree,
  name: string,
  common: Readonly<Record<string, ProgramHandler>>,
): ProgramHandler | undefined {
  const isRhel6 = readRhelMajorVersion(tree) === 6;
  const owner = (isRhel6 ? rhel6RpmByProgram : rhel5RpmByProgram)[name];
  if (!allowedPrograms.has(name) || (owner !== undefined && !hasRpm(tree, owner))) return undefined;
  const table = isRhel6 ? rhel6Programs : rhel5Programs;
  const source = Object.hasOwn(table, name) ? table : common;
  return Object.hasOwn(source, name) ? source[name] : undefined;
}
