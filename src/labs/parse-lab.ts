import { dirname, resolve } from 'node:path';
import { resolveLabHosts, resolveLabFromSpec, type DiscoveredLabState } from '../config/resolve-lab.ts';
import { assignGuestIdentities } from '../config/existing-guests.ts';
import { toInvalidInputError, zodIssuesToConfigErrors } from '../config/config-errors.ts';
import type { Lab, ParsedLabFile } from '../config/lab.ts';
import { createLocalFileResolver, readResourceFile } from '../config/local-files.ts';
import { validateMounts, resolveMounts } from '../config/mounts.ts';
import { validateLanOnUserHosts, resolveNetworkSpecs } from '../config/networks.ts';
import { resolveOciArchivePaths } from '../config/oci.ts';
import { validateFenceOptions } from '../config/fence-options.ts';
import { validateLabSpec } from '../config/validate-spec.ts';
import type { LabConfig, LabSpec } from '../config/schema/index.ts';
import { createGuestSetupResolver } from '../config/setup.ts';
import { parseYamlSource, type YamlSource } from '../config/yaml-source.ts';
import { validateDriverSupport, applyDriverDefaults } from '../drivers/driver-selection.ts';
import { clusterDrivers, listFencingDrivers, findHypervisorDriver, assertDriverDefined } from '../drivers/index.ts';
import { InvalidInputError } from '../model/errors.ts';
import { registerPublicNames, registerScriptSecrets } from '../model/secrets.ts';
import { registerCibSecrets } from '../formats/xml.ts';
import { registerLabSecrets } from '../config/lab-secrets.ts';
import { getLabSchema } from '../drivers/lab-schema.ts';

type ScannedConfig = LabConfig & Pick<LabSpec, 'disabledServices' | 'virtualIps'>;

/**
 * Parses lab.yaml and validates it against the schema. The result depends on the text alone.
 * @param file - the filename to show in messages
 * @throws InvalidInputError listing all YAML syntax errors or, if there are none, all invalid values
 */
export function parseLabFile(text: string, file: string): ParsedLabFile {
  const yaml = parseYamlSource(text, file);
  const { data: config, error } = getLabSchema().safeParse(yaml.data, { reportInput: true, jitless: true });
  if (!config) throw toInvalidInputError(yaml, zodIssuesToConfigErrors(error.issues));
  if (config.network && config.networks)
    throw toInvalidInputError(yaml, [
      { path: ['network'], at: 'key', message: 'cannot be combined with "networks"; remove one of the two keys' },
    ]);
  return { text, file, yaml, config };
}

/** Lists the names and addresses that appear in suggested commands and in the output of `lab ssh-config`. */
const listLabNames = ({ name, hosts, guests }: Pick<Lab, 'name' | 'hosts' | 'guests'>) => [
  name,
  ...hosts.flatMap((host) => [host.name, host.at ?? '']),
  ...guests.flatMap((guest) => [guest.name, guest.address]),
];

const listStateDirectories = ({ directory }: LabConfig): readonly string[] =>
  directory ? ['state/lab', 'cache/lab'].map((name) => resolve(directory, name)) : [];

/**
 * Reads the files that a parsed lab.yaml names, and returns a function that builds the lab. In between, callers can
 * inspect the host, whose state also affects the result.
 * @param hypervisorOverride - the value of `--hypervisor`, which overrides lab.yaml
 * @param excludedDirectories - lab's local state and cache directories, used unless lab.yaml sets `directory`
 * @returns a function that builds the lab from the discovered state, and throws InvalidInputError if validation
 *   fails
 */
export function createLabResolver(
  parsed: ParsedLabFile,
  hypervisorOverride?: string,
  excludedDirectories: readonly string[] = [],
): (discovered?: DiscoveredLabState) => Lab {
  const { text, file, yaml: source } = parsed;
  const scanned = scanResourceFile(resolveOciArchivePaths(parsed.config, file), file);
  const { disabledServices, virtualIps, ...config } = scanned;
  registerLabSecrets(config, file);
  const [network, ...otherNetworks] = resolveNetworkSpecs(config);
  const local = createLocalFileResolver(file, source, [...excludedDirectories, ...listStateDirectories(config)]);
  return (discovered = {}) => {
    const { existing = new Map(), name = config.name } = discovered;
    const drivers = applyDriverDefaults(
      { ...config, name },
      hypervisorOverride ?? config.hypervisor ?? discovered.hypervisor,
      discovered.toolstack,
    );
    // Only `lab up` needs a replacement for the default image (missing-settings.ts).
    const hasImageSource = source.has(['image', 'install']) || source.has(['image', 'oci']);
    if (clusterDrivers[drivers.cluster.stack]?.lacksDefaultImage && !hasImageSource)
      drivers.image = { ...config.image, install: { by: 'none' } };
    // `hostAddresses` is filled in below, once the hosts are resolved.
    const partialSpec = { ...drivers, network, otherNetworks, hostAddresses: [], disabledServices, virtualIps };
    const driverErrors = validateDriverSupport(partialSpec, config.network);
    // Stop here, or the remaining rules could suggest settings that the drivers reject.
    if (driverErrors.length > 0) throw toInvalidInputError(source, driverErrors);
    const hypervisor = assertDriverDefined(findHypervisorDriver(partialSpec));
    const hosts = resolveLabHosts(partialSpec, hypervisor.host(partialSpec), discovered);
    const hostAddresses = hosts.flatMap(({ address }) => address ?? []);
    const spec = assignGuestIdentities({ ...partialSpec, hostAddresses }, existing);
    // `hosts` may be incomplete until the sandbox hosts have been counted.
    const areHostsKnown = discovered.hosts !== undefined || spec.hosts !== undefined;
    const deviceErrors = listFencingDrivers(spec).flatMap(({ rules }) => rules?.(spec, hosts.length) ?? []);
    const errors = [...validateLabSpec(spec, areHostsKnown ? hosts : undefined), ...deviceErrors];
    if (discovered.hasSharedHosts) errors.push(...validateLanOnUserHosts(spec));
    if (errors.length > 0) throw toInvalidInputError(source, errors);
    const lab = resolveLabFromSpec(spec, hosts, hypervisor.guestCapabilities, discovered);
    registerPublicNames([resolve(file), ...excludedDirectories, ...listLabNames(lab)]);
    const resolvedLabErrors = [...validateFenceOptions(lab), ...validateMounts(spec, lab)];
    if (resolvedLabErrors.length > 0) throw toInvalidInputError(source, resolvedLabErrors);
    const { resources } = spec.cluster;
    const { clients } = spec;
    const toAbsolute = (path: string) => resolve(dirname(file), path);
    return {
      ...lab,
      clients: clients && { write: clients.write && toAbsolute(clients.write), read: toAbsolute(clients.read) },
      guests: lab.guests.map(createGuestSetupResolver(spec, file, source, local)),
      mounts: resolveMounts(spec, source, local),
      resources: resources === undefined ? undefined : local.resourceFile(['cluster', 'resources'], resources),
      source: text,
      getFile: () => parsed,
      autoTieBreakerPlace: placeIfSet(source, ['cluster', 'auto_tie_breaker']),
    };
  };
}

const placeIfSet = (source: YamlSource, path: readonly string[]) =>
  source.has(path) ? source.place(path, 'key') : undefined;

/**
 * Registers the secrets in the `cluster.resources` file, reserves its virtual IPs, and adds the packages that it needs
 * to `setup.packages`. An unreadable file is ignored, because some commands have only a copy of lab.yaml; `lab up`
 * reports it later.
 */
function scanResourceFile(config: LabConfig, file: string): ScannedConfig {
  const { setup, cluster } = config;
  const path = resolve(dirname(file), cluster.resources ?? '');
  let text: string;
  try {
    text = readResourceFile(path);
  } catch (error) {
    if (error instanceof InvalidInputError) return config;
    throw error;
  }
  registerCibSecrets(text);
  if (!text.trimStart().startsWith('<')) registerScriptSecrets(text);
  const needed = Object.values(clusterDrivers).flatMap(
    ({ packagesForResources }) => packagesForResources?.(text) ?? [],
  );
  const added = needed.filter((name) => !setup.packages.includes(name));
  const services = Object.values(clusterDrivers)
    .flatMap(({ unneededServices = {} }) => Object.entries(unneededServices))
    .filter(([name]) => added.includes(name));
  return {
    ...config,
    setup: { ...setup, packages: [...setup.packages, ...added] },
    virtualIps: Object.values(clusterDrivers).flatMap(({ listVirtualIps }) => listVirtualIps?.(text) ?? []),
    disabledServices: services.length > 0 ? Object.fromEntries(services) : undefined,
  };
}

/**
 * Parses lab.yaml and builds the lab without any information about the host.
 * @throws InvalidInputError
 */
export const parseLab = (text: string, file: string): Lab => createLabResolver(parseLabFile(text, file))();
