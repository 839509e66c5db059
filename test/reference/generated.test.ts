import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { agentScenarios } from '../../src/experiment/check/scenarios/all.ts';
import { faultsByName } from '../../src/experiment/faults/all.ts';
import type { Fault } from '../../src/experiment/faults/fault.ts';
import { renderCommandSections } from './commands.ts';
import { renderKeySections } from './keys.ts';
import { inlineCode, markdownTable } from './markdown.ts';
import { clusterScenarios } from '../../src/experiment/check/scenarios/cluster.ts';
import { serviceScenarios } from '../../src/experiment/check/scenarios/service.ts';

/* Parts of docs/reference/ are generated from the code, between `<!-- generated: NAME -->` and `<!-- end -->`. */

const faultRow = ([name, { usage, description, expectedEffect, requires, requiresVm }]: readonly [string, Fault]) => [
  inlineCode(`${name} ${usage}`.trim()),
  description,
  expectedEffect,
  [requiresVm && 'VMs', requires].filter(Boolean).join('; '),
];

const renderScenarioTable = (scenarios: typeof clusterScenarios) =>
  markdownTable(
    ['`--only`', 'expected behaviour', 'source'],
    Object.entries(scenarios).map(([name, scenario]) => [
      inlineCode(name),
      scenario.message('GUEST', 'fails over', 'NAME'),
      scenario.source,
    ]),
  );

const pages: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  commands: { commands: await renderCommandSections() },
  'lab-yaml': { keys: renderKeySections() },
  faults: {
    faults: markdownTable(
      ['`lab fault …`', 'description', 'expected effect', 'requires'],
      Object.entries(faultsByName).map(faultRow),
    ),
  },
  scenarios: {
    'cluster-scenarios': renderScenarioTable(clusterScenarios),
    'service-scenarios': renderScenarioTable(serviceScenarios),
    'agent-scenarios': markdownTable(
      ['`--only`', 'scenario', 'expected behaviour'],
      Object.entries(agentScenarios).map(([name, { message, expectation }]) => [
        inlineCode(name),
        message,
        expectation,
      ]),
    ),
  },
};

test.each(Object.entries(pages))('docs/reference/%s.md is up to date (npm run docs)', async (page, parts) => {
  const path = resolve(`docs/reference/${page}.md`);
  let text = readFileSync(path, 'utf8');

  for (const [name, part] of Object.entries(parts)) {
    const region = new RegExp(`(?<=<!-- generated: ${name} -->)[^]*?(?=<!-- end -->)`);
    expect(text).toMatch(region);
    text = text.replace(region, () => `\n\n${part}\n\n`);
  }

  await expect(text).toMatchFileSnapshot(path);
});
