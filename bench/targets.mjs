// The speed targets, as ratios to an earlier commit. Only one lab runs at a time, and the builds take turns.
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { $ } from 'zx';
import { buildCommit, lab as currentBuild, row, runInterleaved } from './measure.mjs';
import { createProject, measure, runCheck } from './project.mjs';

const renderLab = (hypervisor, guests) => `name: bench\nhypervisor: ${hypervisor}\nguests: ${guests}\n`;

/**
 * Measures with both builds, and returns a row for each target.
 * @param targets - the maximum ratio for each figure
 * @param measureBuild - takes the path of a lab.js, and returns the figures in seconds
 */
async function compareBuilds(bench, targets, { directory, commit, runs }, measureBuild) {
  const earlier = await buildCommit(commit, directory);
  const tasks = { [commit]: () => measureBuild(earlier), now: () => measureBuild(currentBuild) };
  const rounds = await runInterleaved(tasks, runs, 0);
  return Object.entries(targets).map(([what, atMost]) => {
    const pick = (build) => rounds[build].map((figures) => figures[what]);
    return row(bench, what, { [commit]: pick(commit), [what]: pick('now') }, { against: commit, atMost });
  });
}

async function concatRows(items, listRows) {
  const rows = [];
  for (const item of items) rows.push(...(await listRows(item)));
  return rows;
}

function compareChecks(template, args, targets, options) {
  return compareBuilds(['lab check', ...args, `on ${template}`].join(' '), targets, options, async (program) => {
    await using project = await createProject(options.directory, program, { template });
    await project.lab('up');
    const { seconds, cpu } = await runCheck(project, ...args);
    return { 'wall time': seconds, 'CPU time': cpu };
  });
}

export const check = (options) =>
  concatRows(options.templates, (template) => {
    const atMost = template === 'web' ? 0.5 : 0.6;
    return compareChecks(template, [], { 'wall time': atMost, 'CPU time': atMost }, options);
  });

export const power = (options) => compareChecks('web', ['--only', 'power'], { 'wall time': 0.6 }, options);

const idleCommands = { 'no-op lab up': ['up'], 'lab status': ['status'], 'dry run': ['up', '--dry-run'] };

/** Times a new lab's `lab up` with cached images, and then the commands and library calls that change nothing. */
function compareCommands(hypervisor, guests, { up, idle }, options) {
  const idleNames = [...Object.keys(idleCommands), 'no-op up()', 'status()'];
  const targets = { 'lab up': up, ...Object.fromEntries(idleNames.map((what) => [what, idle])) };
  const yaml = renderLab(hypervisor, guests);
  return compareBuilds(`${guests} guests, ${hypervisor}`, targets, options, async (program) => {
    await using project = await createProject(options.directory, program, { yaml });
    const { lab } = project;
    // This builds any missing images.
    await lab('sandbox', 'up');
    await lab('destroy', '--yes');
    const figures = { 'lab up': (await lab('up')).seconds };
    for (const [what, args] of Object.entries(idleCommands)) {
      const times = await runInterleaved({ [what]: async () => (await lab(...args)).seconds }, 3);
      figures[what] = row('', what, times).seconds;
    }
    return { ...figures, ...(await project.timeLibrary()) };
  });
}

export const containerCommands = (options) =>
  concatRows(options.guests, (guests) =>
    compareCommands('container', guests, guests === 2 ? { up: 0.6, idle: 0.5 } : {}, options),
  );

export const vmCommands = (options) => compareCommands('kvm', 2, { idle: 0.4 }, options);

/** Times README's first command in a new clone, with an empty image cache. */
export const firstRun = (options) =>
  compareBuilds('first run', { 'npm ci && ./lab up': 0.6 }, options, async (program) => {
    const home = mkdtempSync(join(options.directory, 'first-'));
    const cwd = join(home, 'clone');
    await $`git clone --quiet ${join(program, '../..')} ${cwd}`;
    const env = { ...$.env, XDG_STATE_HOME: join(home, 'state'), XDG_CACHE_HOME: join(home, 'cache') };
    const inClone = $({ cwd, env, quiet: true });
    try {
      return { 'npm ci && ./lab up': (await measure(() => inClone`npm ci && ./lab up`)).seconds };
    } finally {
      await inClone`./lab destroy --yes`.nothrow();
    }
  });

/** Compares each downtime of the default check with that of `--jobs 1`. A crash varies by a monitor interval. */
export const accuracy = ({ directory, templates, runs }) =>
  concatRows(templates, async (template) => {
    await using project = await createProject(directory, currentBuild, { template });
    const alone = (await runCheck(project, '--jobs', '1')).scenarios;
    const checks = [];
    while (checks.length < runs) checks.push((await runCheck(project)).scenarios);
    return alone.flatMap(({ scenario, downtimeMs }, n) => {
      if (/crash|killed/.test(scenario)) return [];
      const results = checks.map((scenarios) => scenarios[n]);
      const isClose = (result) => Math.abs(result.downtimeMs - downtimeMs) <= Math.max(500, downtimeMs / 10);
      return {
        bench: `downtime on ${template}`,
        what: scenario,
        '--jobs 1': downtimeMs / 1000,
        default: results.map((result) => result.downtimeMs / 1000).join(' '),
        met: results.every((result) => isClose(result) && !result.isStarved),
      };
    });
  });
