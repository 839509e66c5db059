// `npm run test:mutation` (CONTRIBUTING.md). Paths are relative to the project root.
export default {
  mutate: [
    'src/engine/*.ts',
    'src/drivers/clusters/**/quorum.ts',
    'src/experiment/fence-tests/shared-disk.ts',
    'src/experiment/verdict/*.ts',
    'src/experiment/verdict/checkers/*.ts',
  ],
  testRunner: 'vitest',
  vitest: { configFile: 'test/mutation/vitest.config.ts', related: false },
  thresholds: { high: 95, low: 90, break: 90 },
  concurrency: 1,
  // Later runs test only the mutants whose code or tests have changed. `-- --force` tests them all.
  incremental: true,
  incrementalFile: '.tmp/mutation/incremental.json',
  tempDirName: '.tmp/stryker',
  reporters: ['clear-text', 'progress-append-only', 'html'],
  clearTextReporter: { reportTests: false, logTests: false },
  htmlReporter: { fileName: '.tmp/mutation/index.html' },
  // Vitest does not check types.
  disableTypeChecks: false,
};
