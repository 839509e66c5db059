import { buildNetworkPatch, type ConfigPatch, formatPatchedYamlLines } from '../../config/config-patch.ts';
import { isBridgeManaged, type Lab, scopeLabToHost } from '../../config/lab.ts';
import { describeLanUse } from '../../drivers/checks/bridge.ts';
import { getDefaultHypervisorName } from '../../drivers/index.ts';
import { readXenToolstack } from '../../facts/dom0.ts';
import { readOtherBridgeSubnet } from '../../facts/host-address.ts';
import { hasImageData } from '../../facts/image-data.ts';
import { formatCookbookCopyCommand } from '../../labs/cookbook.ts';
import { getLabFilePath } from '../../labs/find-lab.ts';
import { InvalidInputError, readIfReachable } from '../../model/errors.ts';
import type { LabContext } from '../../labs/context.ts';
import { advise, verbatim, type Hint, labCommandWith, joinHints } from '../../model/hint.ts';

type SelectedContext = Pick<LabContext, 'lab' | 'session'>;

/** Builds the value of `image.install` for an unattended installation. */
export const buildKickstartInstall = (location: string, kickstart: string): ConfigPatch => ({
  virtInstall: { location, extraArgs: [`ks=${kickstart}`, 'text'] },
});

/** The settings for a dom0 that only the user can choose. */
interface MissingSettings {
  /** Set if lab.yaml does not say where to find RHEL 5, which lab cannot download. */
  readonly needsInstallMethod: boolean;
  /** The subnet of the LAN that the bridge is on, if lab.yaml has another one. */
  readonly lanSubnet: string | undefined;
}

/** lab.yaml needs further settings for this dom0. The hint lists the lines to add. */
export class MissingSettingsError extends InvalidInputError {
  readonly context: SelectedContext;
  readonly missing: MissingSettings;
  constructor({ lab, session }: SelectedContext, missing: MissingSettings) {
    const file = session.cookbook ? '--cookbook' : getLabFilePath(session.chosen);
    const { name } = lab.firstHost;
    const message = missing.needsInstallMethod
      ? `${name} uses xm, so the guests need RHEL 5; specify where to install it from`
      : `${lab.network.bridge} on ${name} is not in the lab's subnet, ${lab.network.subnet}`;
    super([{ place: { file }, message, hint: suggestSettings({ lab, session }, missing) }]);
    this.context = { lab, session };
    this.missing = missing;
  }
}

/** Builds the settings that put the lab on its bridge's LAN. */
export const buildLanPatch = (lab: Lab, subnet: string): ConfigPatch =>
  buildNetworkPatch(lab, lab.network, { bridge: lab.network.bridge, subnet });

const formatLines = (lines: readonly string[]) => lines.map((line) => `  ${line}`);

function formatCookbookSteps(lab: Lab, { needsInstallMethod, lanSubnet }: MissingSettings): readonly Hint[] {
  const lanLines = lanSubnet === undefined ? [] : formatPatchedYamlLines(lab, buildLanPatch(lab, lanSubnet));
  const replaceUrls =
    'in lab.yaml, replace the two URLs under image.install with those of your installation tree and kickstart file';
  return [
    advise("to copy the cookbook's settings, run: ", verbatim(formatCookbookCopyCommand())),
    ...(needsInstallMethod ? [replaceUrls] : []),
    ...(lanLines.length > 0 ? ['in lab.yaml, replace the network line with:', ...formatLines(lanLines)] : []),
  ];
}

function formatLinesToAdd({ lab, session }: SelectedContext, missing: MissingSettings): readonly string[] {
  const { needsInstallMethod, lanSubnet } = missing;
  const install = buildKickstartInstall('http://SERVER/rhel5/os', 'http://SERVER/guest.ks');
  const lines = formatPatchedYamlLines(lab, {
    ...(needsInstallMethod && { toolstack: lab.toolstack, image: { install } }),
    ...(lanSubnet !== undefined && buildLanPatch(lab, lanSubnet)),
  });
  const all = [...(session.chosen.file === undefined ? [lab.source] : []), ...lines];
  const urls = needsInstallMethod ? ', with the URLs of your installation tree and kickstart file' : '';
  return [`put ${all.length > 1 ? 'these lines' : 'this line'} in lab.yaml${urls}:`, ...formatLines(all)];
}

function suggestSettings({ lab, session }: SelectedContext, missing: MissingSettings): Hint {
  const { cookbook, adopt = [] } = session;
  // The user now has a lab.yaml instead of --cookbook.
  const command = labCommandWith({ cookbook: undefined }, 'up', ...adopt.flatMap((name) => ['--adopt', name]));
  const useInstalled = `if RHEL 5 is already installed in ${lab.image.path}, set image.install to "none" instead`;
  return joinHints(
    [
      ...(missing.lanSubnet === undefined ? [] : [describeLanUse(lab.network, missing.lanSubnet)]),
      ...(cookbook ? formatCookbookSteps(lab, missing) : formatLinesToAdd({ lab, session }, missing)),
      ...(missing.needsInstallMethod ? [useInstalled] : []),
      advise('then run: ', command),
    ],
    '\n  ',
  );
}

/** Whether a real dom0 would install from the cookbook's example URL, which works only in the simulator. */
async function wouldUseExampleUrl({ session, lab, hosts, place }: LabContext): Promise<boolean> {
  if (!session.cookbook || !place.capabilities.hasRealGuests) return false;
  const host = hosts.host(lab.firstHost.name);
  const [toolstack, hasImage] = await Promise.all([readXenToolstack(host), hasImageData(host, lab.image.path)]);
  // With another toolstack, the prerequisites chapter has a more useful error.
  return toolstack === lab.toolstack && !hasImage;
}

/** Reads the subnet to propose for a new lab on one of a dom0's own bridges. */
async function readLanSubnet({ lab, hosts }: LabContext): Promise<string | undefined> {
  const labOnHost = scopeLabToHost(lab);
  const isDom0 = lab.hypervisor === getDefaultHypervisorName(true);
  if (!isDom0 || lab.existing.length > 0 || isBridgeManaged(labOnHost, lab.network)) return undefined;
  // The prerequisites chapter reports an unreachable host.
  return readIfReachable(() => readOtherBridgeSubnet(hosts.host(lab.firstHost.name), labOnHost, lab.network));
}

/** @throws MissingSettingsError if lab.yaml lacks a setting for this dom0 that has no safe default */
export async function assertNoMissingSettings(context: LabContext): Promise<void> {
  const { image, getFile } = context.lab;
  const isUnspecified = image.install.by === 'none' && !getFile().yaml.has(['image', 'install']);
  const needsInstallMethod = isUnspecified || (await wouldUseExampleUrl(context));
  // Otherwise, the bridge check proposes the subnet. It can neither ask, nor say how to get a lab.yaml for --cookbook.
  const { asksForSettings, cookbook } = context.session;
  const lanSubnet = needsInstallMethod || asksForSettings || cookbook ? await readLanSubnet(context) : undefined;
  if (needsInstallMethod || lanSubnet !== undefined)
    throw new MissingSettingsError(context, { needsInstallMethod, lanSubnet });
}
