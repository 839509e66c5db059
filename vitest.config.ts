import { defineConfig, type Plugin, type TestUserConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import suites from './test/suites.json' with { type: 'json' };
import { pageImports } from './tools/page-imports.ts';
import { scriptImports } from './tools/script-imports.ts';

/* Each suite in test/suites.json that has test files is a vitest project. See CONTRIBUTING.md. */

// Without isolation, a worker loads each module and prepares each simulated lab only once. No test modifies them.
const withoutGuests = { globalSetup: 'test/scratch.ts', setupFiles: 'test/forget-secrets.ts', isolate: false };
const withGuests = { globalSetup: 'test/real/setup.ts', testTimeout: 3_600_000, hookTimeout: 1_800_000 };

/** The worker counts suit two cores. Most tests spend much of their time waiting, but an emulated VM fills a core. */
const optionsByKind: Readonly<Record<string, TestUserConfig>> = {
  fast: {
    ...withoutGuests,
    exclude: [
      '**/*.integration.test.ts',
      'test/interruptions/**',
      'test/sequences/**',
      'test/real/**',
      'test/journeys/!(coverage).test.ts',
    ],
    testTimeout: 60_000,
    maxWorkers: 3,
  },
  guestless: { ...withoutGuests, testTimeout: 300_000, hookTimeout: 120_000, maxWorkers: 4, maxConcurrency: 4 },
  containers: { ...withGuests, maxWorkers: 4, maxConcurrency: 2 },
  vms: { ...withGuests, maxWorkers: 2 },
};

/** Starts files in the order in which their suite lists them: slowest first, so that the workers finish together. */
class ListedOrderSequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const position = ({ moduleId, project }: TestSpecification) =>
      project.config.include.findIndex((path) => moduleId.endsWith(path));
    return (await super.sort(files)).toSorted((a, b) => position(a) - position(b));
  }
}

/** The module cache notices changes to a module's own file, but not to the scripts and pages that it embeds. */
const cacheOnlyTypeScript: Plugin = {
  name: 'cache-only-typescript',
  configureVitest: ({ defineCacheKeyGenerator }) =>
    defineCacheKeyGenerator(({ id }) => (id.endsWith('.ts') ? undefined : false)),
};
const plugins = [scriptImports, pageImports, cacheOnlyTypeScript];

const projects = suites.flatMap(({ name, kind, files }, index) => {
  if (kind === undefined) return [];
  const options = optionsByKind[kind];
  if (!options) throw new Error(`test/suites.json: suite ${name} has the unknown kind "${kind}"`);
  // Groups run one at a time, so each suite has the machine to itself.
  const sequence = { groupOrder: index + 1 };
  return { plugins, test: { ...options, name, include: files, sequence } };
});

export default defineConfig({ test: { sequence: { sequencer: ListedOrderSequencer }, projects } });
