import { Option } from 'commander';
import { runNoOpFenceTest } from '../../api/fence-test.ts';
import type { CommonRunOptions } from '../../api/run-chapters.ts';
import { isLiveFenceTestRequested, type FenceScenarioOptions } from '../../experiment/fence-tests/select-scenario.ts';
import { runLiveFenceTest, type FenceTestSummary } from '../../experiment/fence-tests/run-fence-test.ts';
import { faultNameByCrashMethod } from '../../experiment/fence-tests/scenarios/crash.ts';
import { createFullPlanOption, createJsonOption, createLabCliCommand, type CommonCliOptions } from '../options.ts';
import { createTerminalSession } from '../session.ts';
import { wrapToTerminal } from '../wrap-text.ts';
import { otherLabCommand } from '../../model/hint.ts';
import { formatCliHint } from '../invocation.ts';

export const command = createLabCliCommand(`
By default, no node is fenced: each guest only sends a no-op request to the fence daemon.

Examples:
  lab fence-test
  lab fence-test --real frederick
  lab fence-test --real frederick --off --direct
  lab fence-test --crash molly --by pause
  lab fence-test --partition --yes
  lab fence-test --cut-link ring`)
  .option('--real <guest>', 'have the cluster fence this guest, then bring the guest back online')
  .option('--off', 'with --real: power the guest off instead of rebooting it')
  .option('--direct', 'with --real: bypass the cluster and call fence_xvm directly')
  .option('--crash <guest>', 'crash this guest and verify that the cluster fences it')
  .addOption(
    new Option('--by <how>', 'with --crash: how to crash the guest (kernel panic, pause or forced power-off)')
      .choices(Object.keys(faultNameByCrashMethod))
      .default(undefined, 'panic'),
  )
  .option('--partition', 'cut the network between two guests and verify that one fences the other')
  .option('--cut-link <network>', 'cut a redundant cluster link and verify that no node is fenced')
  .option('-y, --yes', 'do not prompt before powering off a guest')
  .option('--dry-run', 'show the plan without applying it')
  .addOption(createFullPlanOption())
  .addOption(createJsonOption())
  .action(async (options: CommonCliOptions & CommonRunOptions & FenceScenarioOptions) => {
    const session = createTerminalSession(options);
    if (!isLiveFenceTestRequested(options)) return runNoOpFenceTest(session, options);
    const onApproved = () => options.json ?? process.stdout.write('Checking that the lab is fully provisioned\n');
    const rerunCommand = formatCliHint(otherLabCommand(...process.argv.slice(2)));
    const summary = await runLiveFenceTest(session, { ...options, command: rerunCommand, onApproved });
    if (!summary) return;
    process.stdout.write(
      `${options.json ? JSON.stringify({ event: 'report', ...summary }) : formatFenceTestReport(summary)}\n`,
    );
    if (!summary.passed) process.exitCode = 1;
  });

/** Formats a fence test's verdict and timeline. */
function formatFenceTestReport({ test, passed, at, verdict, transcript, report }: FenceTestSummary): string {
  const timeWidth = '1234.5 s  '.length;
  const events = transcript.map((event) => wrapToTerminal(`  ${event.slice(0, timeWidth)}`, event.slice(timeWidth)));
  const heading = `${test}: ${passed ? 'passed' : 'FAILED'} (${at})`;
  return ['', heading, wrapToTerminal('  ', verdict), ...events, `Report: ${report}`].join('\n');
}
