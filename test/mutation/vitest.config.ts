import { defineConfig } from 'vitest/config';
import { pageImports } from '../../tools/page-imports.ts';
import { scriptImports } from '../../tools/script-imports.ts';

/**
 * The tests that must kill the mutants. They are reloaded for each mutant, so they must import few modules and must
 * not spawn processes.
 */
export default defineConfig({
  plugins: [scriptImports, pageImports],
  test: {
    include: [
      'test/engine/*.test.ts',
      'test/drivers/clusters/quorum.test.ts',
      'test/experiment/fence-tests/shared-disk.test.ts',
      'test/experiment/report/wording.test.ts',
      'test/experiment/verdict/*.test.ts',
    ],
    // Too slow to repeat for each mutant.
    exclude: ['test/experiment/verdict/{replay,recordings,exemption-pairs,availability-properties}.test.ts'],
    globalSetup: 'test/scratch.ts',
    setupFiles: 'test/mutation/setup.ts',
    isolate: false,
    // On a busy machine, a slow test must not count as killing a mutant. Stryker reports hangs separately.
    testTimeout: 60_000,
  },
});
