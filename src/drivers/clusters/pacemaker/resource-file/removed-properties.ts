import { type Element, getChildElements, listSelfAndDescendants } from '../../../../formats/xml.ts';
import { type Diagnostic, InvalidInputError, type SourceLocation } from '../../../../model/errors.ts';
import { createLocator } from '../../../../util/locator.ts';
import { isPropertyCommand, listCommandLines } from './script.ts';

/*
 * The cluster properties of Pacemaker 1 that the schema of Pacemaker 2 rejects (options-3.9.rng), and what replaces
 * them (upgrade-2.10.xsl). The schema's own errors name neither the property nor its line.
 */

/** Each property's replacement in crm syntax, without the value. */
const movedToDefaults: ReadonlyMap<string, string> = new Map([
  ['default-action-timeout', 'op_defaults timeout'],
  ['default-migration-threshold', 'rsc_defaults migration-threshold'],
  ['default-resource-stickiness', 'rsc_defaults resource-stickiness'],
  ['is-managed-default', 'rsc_defaults is-managed'],
]);

const advice: ReadonlyMap<string, string> = new Map([
  ['default-resource-failure-stickiness', 'set migration-threshold in rsc_defaults instead'],
  ['default_resource_failure_stickiness', 'set migration-threshold in rsc_defaults instead'],
  ['expected-quorum-votes', 'remove it, because corosync counts the votes'],
  ['notification-agent', 'define an alert instead'],
  ['notification-recipient', 'define an alert instead'],
  ['transition_idle_timeout', 'use cluster-delay instead'],
]);

/** These are now spelled with hyphens. */
const respelled = [
  'cluster_recheck_interval',
  'dc_deadtime',
  'election_timeout',
  'no_quorum_policy',
  'remove_after_stop',
  'shutdown_escalation',
  'startup_fencing',
  'stonith_action',
  'stonith_enabled',
  'stop_orphan_actions',
  'stop_orphan_resources',
  'symmetric_cluster',
];

const removedStacks = ['heartbeat', 'openais', 'classic openais', 'classic openais (with plugin)', 'cman'];

/** Explains how to replace a property. Undefined if Pacemaker 2 accepts it. */
function describeRemovedProperty(name: string, value: string): string | undefined {
  const hyphenated = name.replaceAll('_', '-');
  const moved = movedToDefaults.get(hyphenated);
  if (moved !== undefined) return `Pacemaker 2 removed ${name}; use ${moved}=${value}`;
  if (respelled.includes(name)) return `Pacemaker 2 removed ${name}; use ${hyphenated}=${value}`;
  if (name === 'cluster-infrastructure' && removedStacks.includes(value))
    return `Pacemaker 2 does not run on ${value}; remove cluster-infrastructure, which Pacemaker sets itself`;
  return advice.has(name) ? `Pacemaker 2 removed ${name}; ${advice.get(name) ?? ''}` : undefined;
}

function diagnose(name: string, value: string, place: SourceLocation): readonly Diagnostic[] {
  const message = describeRemovedProperty(name, value);
  return message === undefined ? [] : [{ place, message }];
}

/** Reports the removed properties in an XML resource file. lab drops cluster-infrastructure from such a file. */
export function listRemovedXmlProperties(configuration: Element, text: string, file: string): readonly Diagnostic[] {
  const locate = createLocator(text, file);
  return getChildElements(configuration, 'crm_config')
    .flatMap(listSelfAndDescendants)
    .flatMap(({ attributes: { name = '', value = '' }, start }) =>
      name === 'cluster-infrastructure' ? [] : diagnose(name, value, locate(start)),
    );
}

/**
 * Checks the `property` commands in crm syntax and in scripts. An indented command of a script may be meant for
 * another version of Pacemaker, so it is left to pcs or crm.
 * @throws InvalidInputError at the line of each removed property
 */
export function assertNoRemovedProperties(script: string, file: string, isCrmSyntax: boolean): void {
  const setsProperties = (command: string, isIndented: boolean) =>
    isPropertyCommand(command) && (isCrmSyntax || !isIndented);
  const diagnostics = listCommandLines(script, setsProperties).flatMap(({ line, text }) =>
    [...text.matchAll(/(?<![\w-])([\w-]+)=(?:"([^"]*)"|'([^']*)'|([^\s;'"]*))/g)].flatMap(
      ([, name = '', double, single, bare]) => {
        const value = double ?? single ?? bare;
        // An empty value removes the property.
        return value ? diagnose(name, value, { file, line }) : [];
      },
    ),
  );
  if (diagnostics.length > 0) throw new InvalidInputError(diagnostics);
}
