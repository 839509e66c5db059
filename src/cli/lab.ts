#!/usr/bin/env node
import { fileURLToPath } from 'node:url';
import { inspect } from 'node:util';
import './node-version.js';
import { requireCached } from './compile-cache.ts';
import type * as Build from './build.ts';
import type * as Main from './main.ts';

const load = (name: string) => requireCached(fileURLToPath(new URL(`${name}.cjs`, import.meta.url)));

// lab only warns about an old build, because the user of somebody else's clone cannot build it,
// and must still be able to stop a lab.
(load('build') as typeof Build).warnIfBuildIsOld(new URL('..', import.meta.url));

// Node itself would print the error with its control characters. `main` makes stderr remove them.
process.on('uncaughtException', (error) => {
  process.stderr.write(`${inspect(error)}\n`);
  process.exit(1);
});
await (load('main') as typeof Main).main(process.argv);
