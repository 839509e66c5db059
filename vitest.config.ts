import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { pageImports } from './tools/page-imports.ts';
import { scriptImports } from './tools/script-imports.ts';

/** The slow files. They start first, so that the workers end at about the same time. */
const longFiles = [
  'hosts/ssh(-login)?',
  'cli/(lab|interrupted|pty|fence-test)',
  'document/document',
  'doctor/(causes|fix)',
  'config/hostile',
  'real/box',
];
const long = new RegExp(`test/(${longFiles.join('|')})\\.test\\.ts$`);

class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    return sorted.toSorted((a, b) => Number(long.test(b.moduleId)) - Number(long.test(a.moduleId)));
  }
}

/** `npm test` leaves out the tests with these tags. `npm run test:all` runs them, too. */
const tags = [
  { name: 'slow', description: 'takes seconds by its nature, such as a story of many commands' },
  { name: 'system', description: 'needs root with all privileges, or a program that a minimal Debian lacks' },
];

/** Each project needs these, because the code of lab imports scripts and the page of a report. */
const plugins = [scriptImports, pageImports];

const real = {
  globalSetup: 'test/real/setup.ts',
  maxWorkers: 2,
  testTimeout: 1_800_000,
  hookTimeout: 1_800_000,
};

const journeys = ['test/journeys/journeys.test.ts', 'test/journeys/github-actions.test.ts'];

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    projects: [
      {
        plugins,
        test: {
          name: 'fast',
          tags,
          globalSetup: 'test/scratch.ts',
          include: ['test/**/*.test.ts'],
          exclude: ['test/real/**', 'test/long/**', 'test/interruptions/**', ...journeys],
          testTimeout: 60_000,
          // A worker loads each module, and prepares each simulated lab, only once. No test changes them.
          isolate: false,
          // More than the two cores of a small machine, because many tests wait for a simulated boot.
          maxWorkers: 3,
        },
      },
      {
        plugins,
        test: {
          name: 'interruptions',
          globalSetup: 'test/scratch.ts',
          include: ['test/interruptions/**/*.test.ts'],
          // More than two cores, because these runs wait for simulated boots half of the time.
          maxConcurrency: 4,
          testTimeout: 120_000,
          hookTimeout: 60_000,
        },
      },
      // Each file has its own lab, and two labs run at once.
      {
        plugins,
        test: { name: 'real', include: ['test/real/**/*.test.ts'], exclude: ['test/real/xen.test.ts'], ...real },
      },
      {
        // The journeys run two labs at once themselves.
        plugins,
        test: {
          name: 'journeys',
          include: journeys,
          ...real,
          maxWorkers: 1,
          maxConcurrency: 2,
          testTimeout: 5_400_000,
          sequence: { groupOrder: 2 },
        },
      },
      {
        plugins,
        test: { name: 'long', include: ['test/long/**/*.test.ts'], ...real },
      },
      // Xen's guests are emulated twice. Beside other labs, libxl gives up before their network cards are ready.
      { plugins, test: { name: 'xen', include: ['test/real/xen.test.ts'], ...real, sequence: { groupOrder: 1 } } },
    ],
  },
});
