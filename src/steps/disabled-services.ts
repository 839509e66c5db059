import { $, type Change, decodeText, file } from '../model/change.ts';
import type { HostReader } from '../model/host.ts';
import type { GuestSetup, ServicesByPackage } from '../config/guest-content.ts';

/*
 * Debian enables and starts a package's services unless a preset disables them (systemd.preset(5)). lab writes one
 * before it installs a package that the user did not ask for. The services can still be started by hand.
 */

const presetDirectory = '/etc/systemd/system-preset';
const getPresetName = (name: string) => `10-cluster-lab-${name}.preset`;
const getPresetPath = (name: string) => `${presetDirectory}/${getPresetName(name)}`;

/** Lists the files that must exist before `packages` are installed, so that `services` stay disabled. */
export const listServicePresets = (packages: readonly string[], services: ServicesByPackage = {}) =>
  Object.entries(services)
    .filter(([name]) => packages.includes(name))
    .map(([name, units]) => ({
      path: getPresetPath(name),
      mode: 0o644,
      text: units.map((unit) => `disable ${unit}\n`).join(''),
    }));

/**
 * Adds the presets to a guest's package installation, and enables the services of packages that lab once added but
 * that the user now lists. A package that lab did not install is left as it is.
 */
export async function withServicePresets(
  guest: HostReader,
  { packages, disabledServices = {} }: GuestSetup,
  planInstallation: () => Promise<readonly Change[]>,
): Promise<readonly Change[]> {
  const [installation, found = []] = await Promise.all([
    planInstallation(),
    packages.length > 0 ? guest.list(presetDirectory) : undefined,
  ]);
  const installed = installation.flatMap((change) => ('installs' in change && change.installs) || []);
  const presets = listServicePresets(installed, disabledServices).map(({ path, mode, text }) => file(path, mode, text));
  const requested = packages.filter((name) => !(name in disabledServices) && found.includes(getPresetName(name)));
  const planEnabling = async (path: string) => {
    const units = decodeText(await guest.readFile(path))?.match(/(?<=^disable ).+/gm) ?? [];
    return [$`systemctl enable --now ${units}`, $`rm -f ${path}`];
  };
  const enabling = await Promise.all([...new Set(requested)].map(getPresetPath).map(planEnabling));
  return [...presets, ...installation, ...enabling.flat()];
}
