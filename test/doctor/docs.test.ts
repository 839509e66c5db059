import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

test('docs/reference/doctor.md lists exactly the causes that doctor can report', () => {
  const sources = readdirSync('src', { encoding: 'utf8', recursive: true })
    .filter((file) => file.endsWith('.ts'))
    .map((file) => readFileSync(`src/${file}`, 'utf8'))
    .filter((text) => text.includes("/check.ts'"));
  const matches = sources.flatMap((text) => [
    // Causes written as object literals.
    ...text.matchAll(/\bname: (?:\w+ \? )?'([\w-]+)'(?: : '([\w-]+)')?(?=,?\s*(?:\}|message|fix))/g),
    // Causes built by a helper that takes the name as its first argument.
    ...text.matchAll(/\b(?:failWith|toCause)\(\s*'([\w-]+)'/g),
  ]);
  // The problems of an unhealthy cluster. A warning is never a cause.
  const problems = sources.flatMap((text) => [
    ...text.matchAll(/'(resource-[a-z-]+|health-check-fails|partially-built|no-promotable-replica)'/g),
  ]);
  const warnings = ['resource-degraded', 'resource-disabled', 'resource-recovered'];
  const names = new Set(
    [...matches, ...problems].flatMap(([, ...groups]) => groups.filter((name) => name && !warnings.includes(name))),
  );
  const docs = readFileSync('docs/reference/doctor.md', 'utf8');
  const rows = docs.split('\n').filter((line) => line.startsWith('| ') && !line.startsWith('| ---'));
  const documented = new Set(
    rows.flatMap((row) => [...(row.split('|')[2] ?? '').matchAll(/`([\w-]+)`/g)].map(([, name]) => name)),
  );
  expect([...documented].sort()).toEqual([...names].sort());
});
