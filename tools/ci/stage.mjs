import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import process from 'node:process';

const stopSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'];

/** Runs a command and returns its exit code. On a stop signal, it terminates the command and exits with 130. */
async function runWithTimeout(command, timeout) {
  const child = spawn('timeout', ['--verbose', '--kill-after=30', timeout, ...command], {
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  // timeout(1) starts a new process group, which Ctrl-C does not reach. It forwards SIGTERM to that group.
  const stop = () => child.kill();
  for (const signal of stopSignals) process.on(signal, stop);
  const [exitCode] = await once(child, 'exit');
  for (const signal of stopSignals) process.off(signal, stop);
  if (child.killed) process.exit(130);
  return exitCode;
}

/**
 * Runs one stage of .ci/run. A stage with a `reportFile` passes only if that vitest report shows a passed test.
 * `timeout` is a duration for timeout(1). It is needed because vitest cannot stop a test that blocks its process.
 * @returns `{ name, passed, minutes, report }`, where `report` is undefined if vitest wrote none
 */
export async function runStage({ name, command, reportFile, timeout = '45m' }) {
  console.log(`== ${name}`);
  const started = performance.now();
  const exitCode = await runWithTimeout(command, timeout);
  const minutes = (performance.now() - started) / 60_000;

  const report = reportFile && existsSync(reportFile) ? JSON.parse(readFileSync(reportFile, 'utf8')) : undefined;
  const lacksTests = reportFile !== undefined && !report?.numPassedTests;
  const passed = exitCode === 0 && !lacksTests;
  if (lacksTests) console.log(`== ${name}: vitest reported no passed test`);
  console.log(`== ${name}: ${passed ? 'passed' : 'FAILED'} (${minutes.toFixed(1)} min)`);
  return { name, passed, minutes, report };
}
