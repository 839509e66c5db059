import { spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { defineConfig, type UserConfig } from 'tsdown';
import manifest from './package.json' with { type: 'json' };
import { readSourceFingerprint, buildManifestPath } from './src/cli/build.ts';
import { licences } from './tools/licences.ts';
import { pageFilesRead, pageImports } from './tools/page-imports.ts';
import { scriptImports, scriptsRead } from './tools/script-imports.ts';

// zx is not bundled, because a pipe needs the same copy of zx at both ends.
const bundledDependencies = Object.keys(manifest.dependencies)
  .filter((name) => name !== 'zx')
  .map((name) => new RegExp(`^${name}(/|$)`));

const common = {
  checks: { bundlerTimings: false },
  platform: 'node',
  fixedExtension: false,
  logLevel: 'warn',
  plugins: [scriptImports, pageImports, licences],
} satisfies UserConfig;

/** TypeScript 7 is several times as fast as version 6, which ESLint still needs as `typescript`. */
const nativeCompiler = { generator: 'tsgo', tsgo: { moduleUrl: import.meta.resolve('@typescript/native') } } as const;

/**
 * Each of these chunks holds the named modules and all that they import. Node spends longer on resolving and linking
 * many small chunks than on loading code that a command does not need.
 */
const chunkGroups = [
  // These are loaded before the compile cache is enabled.
  { name: 'entry', test: /src\/util\/private-directory\.ts$/ },
  // `lab --help` needs only these.
  { name: 'start', test: /src\/(model\/(errors|redact|hint|host)|util\/(text|version))\.ts$/ },
  // client-server.js loads only this chunk and the two above, because a small process forks faster.
  { name: 'programs', test: /src\/experiment\/programs\/run-program\.ts$/ },
  { name: 'core', test: /src\/(api\/(up|status)|labs\/(open|existing-lab)|hosts\/connection-pool)\.ts$/ },
];

/** Returns the checked-out commit for `lab --version`, or an empty string if git or the repository is missing. */
function readCommit(): string {
  if (!existsSync('.git')) return '';
  const { status, stdout } = spawnSync('git', ['rev-parse', '--short=8', 'HEAD'], { encoding: 'utf8' });
  return status === 0 ? stdout.trim() : '';
}

/**
 * Records the source files so that lab can detect a stale build.
 * package-lock.json stands in for the dependencies.
 */
function writeBuildManifest(modules: readonly string[]): void {
  const sources = [...modules, ...scriptsRead, ...pageFilesRead]
    .filter((id) => existsSync(id))
    .map((id) => relative('', id));
  const paths = [
    'package-lock.json',
    'tsdown.config.ts',
    'tools/script-imports.ts',
    'tools/page-imports.ts',
    ...sources.filter((path) => !path.includes('node_modules/')),
  ];
  writeFileSync(buildManifestPath, JSON.stringify([...new Set(paths)].map((path) => readSourceFingerprint('.', path))));
}

export default defineConfig([
  // Dependencies are bundled because Node takes twice as long to load them from node_modules.
  // `overrides` in package.json keeps duplicate packages out of dist.
  {
    ...common,
    name: 'program',
    // Type declarations dominate the build time, so `npm test` builds only the program and keeps the old ones.
    clean: ['dist/*', '!dist/index.d.ts'],
    entry: {
      lab: 'src/cli/lab.ts',
      index: 'src/index.ts',
      simulator: 'src/places/simulator/index.ts',
      'client-server': 'src/experiment/programs/client-server.ts',
    },
    deps: { alwaysBundle: bundledDependencies, neverBundle: ['#simulator'], onlyBundle: false },
    // yaml's browser build is the same code in ES module form, which allows tree shaking.
    alias: { yaml: resolve('node_modules/yaml/browser/index.js') },
    outputOptions: {
      codeSplitting: { groups: chunkGroups },
      comments: { legal: true, annotation: false, jsdoc: false },
    },
    dts: false,
    define: { BUILT_COMMIT: JSON.stringify(readCommit()) },
    hooks: {
      'build:done': ({ chunks }) =>
        writeBuildManifest(chunks.flatMap((chunk) => ('moduleIds' in chunk ? chunk.moduleIds : []))),
    },
  },
  // The library's type declarations.
  { ...common, entry: ['src/index.ts'], dts: { dtsOnly: true, ...nativeCompiler }, clean: false },
]);
