/*
 * The cluster properties that differ between Pacemaker 2.1.0 and 3.0.3 (lib/common/options.c in each release, and
 * lib/pengine/common.c, lib/cib/cib_utils.c and daemons/controld/controld_control.c in the older ones). Pacemaker
 * silently ignores a name that it does not know.
 *
 * lab refers to each property by its portable name, which all of these releases read.
 */

/** The releases from `since` up to, but excluding, `until`. */
interface ReleaseRange {
  readonly since?: string;
  readonly until?: string;
}

interface PropertyName {
  /** The releases that read this name. */
  readonly releases: readonly ReleaseRange[];
  /** The portable name of the same property. Undefined if it has none. */
  readonly portable?: string;
  /** Set if this name takes precedence over the portable one. */
  readonly isPreferred?: true;
}

const newNameFor = (portable: string): PropertyName => ({
  releases: [{ since: '3.0.2' }],
  portable,
  isPreferred: true,
});
const oldNameFor = (portable: string): PropertyName => ({ releases: [{ until: '3.0.0' }], portable });

const unportableNames: ReadonlyMap<string, PropertyName> = new Map([
  ['fencing-action', newNameFor('stonith-action')],
  ['fencing-enabled', newNameFor('stonith-enabled')],
  ['fencing-max-attempts', newNameFor('stonith-max-attempts')],
  ['fencing-reaction', newNameFor('fence-reaction')],
  ['fencing-timeout', newNameFor('stonith-timeout')],
  ['fencing-watchdog-timeout', newNameFor('stonith-watchdog-timeout')],
  // The changelog of 3.0.2 calls this stop-removed-actions, which no release reads.
  ['cancel-removed-actions', newNameFor('stop-orphan-actions')],
  ['stop-removed-resources', newNameFor('stop-orphan-resources')],
  ['crmd-finalization-timeout', oldNameFor('join-finalization-timeout')],
  ['crmd-integration-timeout', oldNameFor('join-integration-timeout')],
  ['crmd-transition-delay', oldNameFor('transition-delay')],
  ['cluster-ipc-limit', { releases: [{ until: '3.0.2' }] }],
  ['fence-remote-without-quorum', { releases: [{ since: '2.1.10', until: '3.0.0' }, { since: '3.0.1' }] }],
  ['node-pending-timeout', { releases: [{ since: '2.1.7' }] }],
  ['remove-after-stop', { releases: [{ until: '3.0.0' }] }],
]);

/** Choices that some releases replace with the default, and the synonyms that all of them accept. */
const portableChoices: ReadonlyMap<string, string> = new Map([
  // Added in 2.1.9.
  ['no-quorum-policy=fence', 'suicide'],
  // Removed in 3.0.0.
  ['stonith-action=poweroff', 'off'],
]);

/** Returns the name that all releases read for a property. A name without such a synonym is returned unchanged. */
export const toPortableName = (name: string): string => unportableNames.get(name)?.portable ?? name;

/** Returns the synonym that all releases accept for a property's value, or else the value. */
export const toPortableValue = (name: string, value: string): string =>
  portableChoices.get(`${toPortableName(name)}=${value.toLowerCase()}`) ?? value;

/** Lists all names of a property. If several are set, Pacemaker uses the first one in this list that it knows. */
export function listPropertyNames(name: string): readonly string[] {
  const portable = toPortableName(name);
  const others = [...unportableNames].filter(([, entry]) => entry.portable === portable);
  return [
    ...others.flatMap(([other, { isPreferred }]) => (isPreferred ? other : [])),
    portable,
    ...others.flatMap(([other, { isPreferred }]) => (isPreferred ? [] : other)),
  ];
}

const isBefore = (release: string, other: string) => release.localeCompare(other, 'en', { numeric: true }) < 0;

/**
 * Whether this Pacemaker release ignores a cluster property that other releases support.
 * @param release - such as `2.1.5`; an unknown release is assumed to read every name
 */
export function isPropertyIgnored(name: string, release: string | undefined): boolean {
  const { releases } = unportableNames.get(name) ?? {};
  if (releases === undefined || release === undefined) return false;
  return !releases.some(
    ({ since, until }) => !(since && isBefore(release, since)) && (until === undefined || isBefore(release, until)),
  );
}

/** Explains that a release ignores a name, and what it reads instead. */
export function describeIgnoredProperty(name: string, release: string): string {
  const { portable, releases = [] } = unportableNames.get(name) ?? {};
  const problem = `Pacemaker ${release} ignores ${name}`;
  if (portable !== undefined) return `${problem}; use ${portable}`;
  const next = releases.find(({ since }) => since && isBefore(release, since))?.since;
  if (next) return `${problem}, which was added in ${next}`;
  return `${problem}, which was removed in ${releases.at(-1)?.until ?? release}`;
}
