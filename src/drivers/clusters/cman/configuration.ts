import {
  renderClusterConf,
  decodeClusterConf,
  hasUnmanagedMembers,
  isBlankClusterConf,
  renderNextClusterConf,
  parseClusterConf,
} from '../../../formats/cluster-conf.ts';
import type { Lab } from '../../../config/lab.ts';
import { createImageFileReader } from '../../../facts/image-root.ts';
import { command, file, decodeText } from '../../../model/change.ts';
import { readIfReachable } from '../../../model/errors.ts';
import type { HostName } from '../../../model/host.ts';
import type { HostReaders, Task } from '../../../model/step.ts';
import { hasAdoptionBackup } from '../../../steps/adoption-backups.ts';
import type { DeferredFileEdit } from '../../../steps/adopted-files.ts';
import { planEditedFileOverwrite } from '../../../steps/managed-file.ts';
import { type UnmetRequirement, task } from '../../../steps/task.ts';
import { fenceXvmDefaults } from '../../fencing/fence-xvm.ts';
import type { GuestPowerReader } from '../cluster-driver.ts';
import { checkQuorumAfterRemoval } from '../quorum.ts';
import { readCmanStatus } from './cman-tool.ts';
import { qdiskdSettings } from './validate.ts';
import { diagnoseWith } from '../../../steps/diagnostics.ts';
import { advise, labRestart } from '../../../model/hint.ts';

export const cmanClusterConfPath = '/etc/cluster/cluster.conf';
/** Whether to set two_node, which gives either of two nodes quorum alone. It is incompatible with a quorum disk. */
export const usesTwoNodeMode = ({ guests, cluster }: Lab): boolean => guests.length === 2 && !cluster.tieBreaker;

function buildDesiredConf(lab: Lab) {
  const { name, guests, cluster, fencing } = lab;
  const { token, services, tieBreaker } = cluster;
  return {
    name,
    token,
    // qdiskd finds the disk by its label.
    ...(tieBreaker ? { quorumd: { label: name, ...qdiskdSettings } } : { twoNode: usesTwoNodeMode(lab) }),
    nodes: guests.map(({ name: node, nodeId }) => ({ name: node, id: nodeId })),
    fencing: 'fence_xvm' as const,
    agentOptions: {
      key_file: fencing.key === fenceXvmDefaults.key ? undefined : fencing.key,
      multicast_address: fencing.address === fenceXvmDefaults.address ? undefined : fencing.address,
    },
    services,
  };
}

/**
 * Writes a guest's cluster.conf, preserving settings that the user added. The file is not checked with
 * ccs_config_validate, which rejects some settings that cman accepts.
 */
export function ensureClusterConf(on: HostName, lab: Lab): Task {
  const { configVersion = 1 } = lab.cluster;
  const expectedChanges = [
    file(cmanClusterConfPath, 0o640, renderClusterConf({ ...buildDesiredConf(lab), version: configVersion })),
  ];
  /** Used while the guest is off or not yet accepting logins. The file may already be on its disk. */
  async function predictChanges(readers: HostReaders) {
    const found = await Promise.all(
      lab.guests.map(({ host, disk }) => createImageFileReader(readers.on(host), disk).readFile(cmanClusterConfPath)),
    );
    const current = found[lab.guests.findIndex(({ name }) => name === on)];
    const text = renderNextClusterConf(
      buildDesiredConf(lab),
      lab.guests.map(({ name }, n) => decodeClusterConf(found[n], `${name}:${cmanClusterConfPath}`)),
      configVersion,
    );
    return decodeText(current) === text ? [] : [file(cmanClusterConfPath, 0o640, text, current)];
  }
  return task({ title: `Write ${cmanClusterConfPath} on ${on}`, expectedChanges, predictChanges }, async (readers) => {
    const readConf = async (name: string) =>
      decodeClusterConf(await readers.on(name).readFile(cmanClusterConfPath), `${name}:${cmanClusterConfPath}`);
    const [currentBytes, ...texts] = await Promise.all([
      readers.host.readFile(cmanClusterConfPath),
      ...lab.guests.map(({ name }) => readIfReachable(() => readConf(name))),
    ]);
    const text = renderNextClusterConf(buildDesiredConf(lab), texts, configVersion);
    const before = decodeText(currentBytes) ?? '';
    if (before === text) return [];
    const write = file(cmanClusterConfPath, 0o640, text, currentBytes);
    const guests = [...lab.guests, ...lab.leaving].map(({ name }) => name);
    const isEdited = !isBlankClusterConf(before) && hasUnmanagedMembers(before, guests);
    if (!isEdited || (await hasAdoptionBackup(readers.host, cmanClusterConfPath))) return [write];
    return planEditedFileOverwrite(write, readers.host, `${on}:${cmanClusterConfPath}`);
  });
}

/** Returns the edit that `ensureClusterConf` will make on an adopted guest, apart from config_version. */
export const buildClusterConfEdit = (lab: Lab): DeferredFileEdit => ({
  path: cmanClusterConfPath,
  edit: (found) =>
    isBlankClusterConf(found)
      ? found
      : renderClusterConf(
          { ...buildDesiredConf(lab), version: parseClusterConf(found, cmanClusterConfPath).version },
          found,
        ),
});

/**
 * Makes the running cluster reload cluster.conf. Tested with cman 2 (September 2007) and cman 3.1.7.
 * - cman 2 needs ccs_tool, because its `cman_tool version -r N` exits with 0 but changes nothing.
 * - cman 3 needs `-S`, or cman_tool runs ccs_sync, which requires ricci.
 * - cman 3 also needs `-Dwarn`, because its schema rejects some RHEL 5 settings, such as `alias`. Its init script
 *   does the same.
 */
export function ensureCmanConfigReloaded(): Task {
  const waitPolicy = { timeoutMs: 60_000, diagnose: diagnoseWith(['cman_tool', 'status']) };
  const title = 'Reload the cluster configuration';
  return task({ title, waitPolicy }, async ({ host }) => {
    const [bytes, status, validator] = await Promise.all([
      host.readFile(cmanClusterConfPath),
      readCmanStatus(host),
      // Only cman 3 has this program.
      host.read(['which', 'ccs_config_validate']),
    ]);
    const text = decodeText(bytes);
    // If cman is stopped, it will read the file when it starts.
    if (text === undefined || status === undefined) return [];
    const version = String(parseClusterConf(text, cmanClusterConfPath).version);
    if (status.get('Config Version') === version) return [];
    const isCman3 = validator.code === 0;
    return [
      command(
        isCman3 ? ['cman_tool', 'version', '-r', version, '-S', '-Dwarn'] : ['ccs_tool', 'update', cmanClusterConfPath],
      ),
    ];
  });
}

/**
 * Explains why the running cluster cannot be reconfigured to match lab.yaml: either it would lose quorum, or
 * two_node would have to change. `cman_tool version -r` updates the node list but not that flag.
 */
export async function checkCmanReconfigurable(
  readers: HostReaders,
  lab: Lab,
  guests: GuestPowerReader,
): Promise<UnmetRequirement | undefined> {
  const desiredCluster = `a ${lab.guests.length}-node cluster${lab.cluster.tieBreaker ? ' with a quorum disk' : ''}`;
  for (const guest of lab.guests) {
    const { name } = guest;
    if (!(await guests.isRunning(readers, guest))) continue;
    const status = await readIfReachable(() => readCmanStatus(readers.on(name)));
    const twoNode = status?.get('Flags')?.includes('2node');
    if (twoNode === undefined || twoNode === usesTwoNodeMode(lab)) continue;
    return {
      message:
        `cman is running on ${name} ${twoNode ? 'with' : 'without'} two_node, ` +
        `which ${desiredCluster} ${twoNode ? 'cannot use' : 'needs'}; this setting cannot be changed at runtime`,
      hint: advise('to restart the cluster with the new setting, run: ', labRestart),
    };
  }
  return checkQuorumAfterRemoval(readers, lab, guests);
}
