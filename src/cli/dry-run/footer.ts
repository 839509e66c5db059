import { dirname } from 'node:path/posix';
import { command } from '../../model/change.ts';
import type { StepEvent } from '../../model/event.ts';
import { pluralize, joinWithAnd } from '../../util/text.ts';
import type { TextStyler } from '../reporters/format.ts';
import { type DryRunPlan, isGeneratedEdit, isGuestInPlan, type DisplayedChange, type DisplayedStep } from './plan.ts';
import { wrapParagraph } from './rows.ts';
import { type PlanSummarySection, formatPlanSummary } from './plan-summary.ts';
import { hostsChapterId } from '../../model/ids.ts';

/** Whether a step is pending with no expected files, so that nothing is known about its host. */
const isUnplanned = ({ verdict, changes }: StepEvent) =>
  verdict === 'pending' && !changes.some(({ is }) => is === 'file');

/** Formats the end of a dry run: the change summary, and what could not be planned yet. */
export function formatPlanFooter(
  steps: readonly DisplayedStep[],
  plan: DryRunPlan,
  paint: TextStyler,
): readonly string[] {
  const { sandbox } = plan;
  const stepHosts = new Set(plan.steps.map(({ host }) => host));
  const hosts = [...stepHosts].filter((host) => !isGuestInPlan(host, plan) && host !== sandbox?.machine);
  const unplannedHosts = hosts.filter((host) => plan.steps.filter((step) => step.host === host).every(isUnplanned));
  const hasFailed = plan.steps.some(({ verdict }) => verdict === 'failed');
  const shown = steps.flatMap((step) => step.visible);
  const onHosts = {
    heading: sandbox ? 'In the sandbox' : `On ${joinWithAnd(hosts) || 'the host'}`,
    changes: shown.filter(({ on }) => on !== sandbox?.machine),
  };
  const summary = formatPlanSummary(
    [...buildMachineSection(shown, plan), onHosts],
    plan,
    !hasFailed && unplannedHosts.length === 0,
  );
  const hostNames = joinWithAnd(unplannedHosts);
  const pendingNotice = `The remaining changes cannot be planned without first starting ${hostNames}.`;
  return [
    ...summary.map((line) => (/^\S.*:$/.test(line) ? paint('bold', line) : line)),
    ...(unplannedHosts.length > 0 ? wrapParagraph(pendingNotice) : []),
  ];
}

/** Builds the summary section for the machine that runs the sandbox. One synthetic change covers all OS images. */
function buildMachineSection(
  shown: readonly DisplayedChange[],
  { sandbox, steps }: DryRunPlan,
): readonly PlanSummarySection[] {
  if (!sandbox) return [];
  const { machine, directory } = sandbox;
  const changes = steps.flatMap((step) => (step.chapter === hostsChapterId ? step.changes : []));
  const sizes = changes.flatMap((change) => (change.is === 'command' ? (change.diskBytes ?? []) : []));
  const diskBytes = sizes.reduce((sum, bytes) => sum + bytes, 0);
  const creates = `the sandbox in ${directory}${diskBytes > 0 ? ', plus cached OS images' : ''}`;
  const imageChanges = sizes.length > 0 ? [{ ...command(['true'], { creates, diskBytes }), on: machine }] : [];
  const heading = `On ${machine === 'local' ? 'this machine' : machine}`;
  return [{ heading, changes: [...imageChanges, ...shown.filter(({ on }) => on === machine)] }];
}

/** Formats the closing hint, which counts the hidden changes and explains how to see them. */
export function formatFullPlanHint(steps: readonly DisplayedStep[], { directory }: DryRunPlan): readonly string[] {
  const folded = steps.reduce((sum, step) => sum + step.hiddenCount, 0);
  const diffs = steps.flatMap(({ visible }) => visible).filter(isGeneratedEdit).length;
  const hidden = [
    ...(folded > 0
      ? [`${pluralize(folded, 'bookkeeping change')} (temporary files, xattrs, state in ${dirname(directory)})`]
      : []),
    ...(diffs > 0 ? [`${pluralize(diffs, 'diff')} of files that lab generates`] : []),
  ];
  return [
    ...(hidden.length > 0 ? wrapParagraph(`Not shown: ${joinWithAnd(hidden)}.`) : []),
    'Dry run: no changes were made. For details, add --full.',
  ];
}
