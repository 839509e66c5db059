const foundation = ['src/model', 'src/util'];
const belowSteps = [...foundation, 'src/formats', 'src/config', 'src/facts', 'src/hosts/namespaces'];
const belowDrivers = [...belowSteps, 'src/steps'];

/** The folders that each layer may import. None of them includes src/places. */
const layers = {
  'src/model': [],
  'src/util': ['src/model'],
  'src/formats': foundation,
  'src/hosts': foundation,
  'src/engine': foundation,
  'src/config': [...foundation, 'src/formats'],
  'src/facts': [...foundation, 'src/config'],
  'src/steps': belowSteps,
  'src/drivers': belowDrivers,
};
layers['src/labs'] = Object.keys(layers);
layers.recipes = [...belowDrivers, 'src/drivers'];
// Each top layer may import everything listed before it. Nothing imports src/cli.
layers['src/api'] = Object.keys(layers);
const core = Object.keys(layers);
layers['src/experiment'] = core;
layers['src/places'] = core;

/** The folders of src/experiment that each of its folders may import. See docs/architecture.md. */
const actorBase = ['history', 'programs', 'clusters'];
const belowRun = [...actorBase, 'faults', 'clients', 'observer', 'verdict', 'report'];
const commandFolders = ['check', 'test-runner', 'fence-tests', 'random-faults', 'watch'];
const experimentFolders = {
  history: [],
  verdict: ['history'],
  report: ['history', 'verdict'],
  programs: ['history'],
  clusters: ['history'],
  faults: actorBase,
  clients: actorBase,
  observer: actorBase,
  run: belowRun,
  ...Object.fromEntries(commandFolders.map((folder) => [folder, [...belowRun, 'run']])),
};

const inside = (layer) => `^${layer}/`;

/** The places where text leaves lab, and those that cut it on the way, after which a secret is not recognised. */
const redactingFiles = [
  'cli/(terminal|observer|layout|wrap-text|reporters/terminal-view)',
  'engine/journal',
  'experiment/report/(manifest|junit|lab-file)',
  '(open-lab|redact-calls)',
  'model/excerpt',
].map((name) => `^src/${name}\\.ts$`);

/** Any layer may start a local program. */
const alwaysAllowed = '^src/hosts/programs\\.ts$';

module.exports = {
  forbidden: [
    ...Object.entries(layers).map(([layer, allowed]) => ({
      name: `${layer} imports only lower layers`,
      severity: 'error',
      from: { path: inside(layer) },
      to: { path: '^(src|recipes)/', pathNot: [alwaysAllowed, ...[layer, ...allowed].map(inside)] },
    })),
    ...Object.entries(experimentFolders).map(([folder, allowed]) => ({
      name: `experiment/${folder} imports only lower folders`,
      severity: 'error',
      from: { path: inside(`src/experiment/${folder}`) },
      to: { path: inside('src/experiment'), pathNot: inside(`src/experiment/(${[folder, ...allowed].join('|')})`) },
    })),
    {
      name: 'a place imports no other place',
      severity: 'error',
      from: { path: '^src/places/([^/]+)/' },
      to: { path: '^src/places/[^/]+/', pathNot: '^src/places/$1/' },
    },
    {
      name: 'only the list of places imports one, and the commands that are about the sandbox',
      severity: 'error',
      from: { pathNot: '^src/(places/([^/]+/|index\\.ts)|cli/commands/(sandbox|prune)\\.ts)' },
      to: { path: '^src/places/[^/]+/' },
    },
    {
      // It is loaded on demand, through `#simulator`.
      name: 'the simulator shares no logic with the drivers that it tests',
      severity: 'error',
      from: { path: inside('src/places/simulator'), pathNot: '/provider\\.ts$' },
      to: {
        path: '^(src|recipes)/',
        pathNot: '^src/(model/|util/|formats/|config/|hosts/|places/simulator/|labs/place\\.ts)',
      },
    },
    {
      name: 'every file in experiment is in one of its listed folders',
      severity: 'error',
      from: {},
      to: { path: inside('src/experiment'), pathNot: `^src/experiment/(${Object.keys(experimentFolders).join('|')})/` },
    },
    {
      name: 'shipped code does not import tests or tools',
      severity: 'error',
      from: { path: '^(src|recipes)/' },
      to: { path: '^(test|tools|bench)/' },
    },
    {
      name: 'provisioning code does not import the failover tests',
      severity: 'error',
      from: { path: '^(src|recipes)/', pathNot: '^src/(experiment/|cli/|(index|open-lab|use-lab)\\.ts$)' },
      to: { path: inside('src/experiment') },
    },
    {
      name: 'the library does not import the command line',
      severity: 'error',
      from: { path: '^src/[^/]+\\.ts$' },
      to: { path: inside('src/cli') },
    },
    {
      name: 'zx only in the guest shell',
      severity: 'error',
      from: { path: '^(src|recipes)/', pathNot: '^src/api/guest-shell\\.ts$' },
      to: { path: 'node_modules/zx/' },
    },
    {
      name: 'specific drivers only through getDrivers, except in recipes and experiment/clusters',
      severity: 'error',
      from: { pathNot: '^(src/drivers|src/experiment/clusters|recipes|test)/' },
      to: { path: '^src/drivers/(hypervisors|fencing|systems|clusters)/[^/]+/' },
    },
    {
      name: 'only startProgram starts programs',
      severity: 'error',
      from: { pathNot: '^src/hosts/programs\\.ts$' },
      to: { path: 'node_modules/execa/|^(node:)?child_process$' },
    },
    {
      name: 'listr2 only in the terminal reporter',
      severity: 'error',
      from: { pathNot: '^src/cli/reporters/terminal-view' },
      to: { path: 'node_modules/listr2/' },
    },
    {
      name: 'commander and inquirer only in the command line',
      severity: 'error',
      from: { pathNot: '^src/cli/' },
      to: { path: 'node_modules/(commander|inquirer)/' },
    },
    {
      name: 'browser code imports only types from other folders',
      severity: 'error',
      from: { path: '^src/experiment/report/browser/' },
      to: { pathNot: '^src/experiment/report/browser/', dependencyTypesNot: ['type-only'] },
    },
    {
      name: 'verdicts are pure: they import no code that touches a cluster',
      severity: 'error',
      from: { path: inside('src/experiment/(history|verdict|report/wording)') },
      to: {
        pathNot: [
          '^src/(util/(text|time-span)|model/excerpt|drivers/clusters/view)',
          inside('src/experiment/(history|verdict|report/wording)'),
        ],
        dependencyTypesNot: ['type-only'],
      },
    },
    {
      name: 'secrets are redacted only where text leaves lab',
      severity: 'error',
      from: { pathNot: redactingFiles },
      to: { path: '^src/model/redact\\.ts$' },
    },
    {
      // A session and a context each refer to the types in place.ts, whose methods take them.
      name: 'no import cycles',
      severity: 'error',
      from: {},
      to: { circular: true, viaOnly: { pathNot: '^src/labs/place\\.ts$' } },
    },
    {
      name: 'no orphaned modules',
      severity: 'error',
      from: { orphan: true, path: '^(src|recipes)/' },
      to: {},
    },
  ],
  options: {
    // `#simulator` resolves to dist/.
    doNotFollow: { path: 'node_modules|^dist/' },
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    enhancedResolveOptions: { exportsFields: ['exports'], conditionNames: ['import', 'node', 'default', 'types'] },
  },
};
