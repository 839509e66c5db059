#!/usr/bin/env node
import module from 'node:module';
import { inspect } from 'node:util';
import './node-version.js';

// Node 22.8 and later can cache compiled code, so that lab starts faster. The types of Node 20 do not have this
// function.
(module as { enableCompileCache?(): void }).enableCompileCache?.();

// lab only warns about an old build, because the user of somebody else's clone cannot build it,
// and must still be able to stop a lab.
const { warnIfBuildIsOld } = await import('./build.ts');
warnIfBuildIsOld(new URL('..', import.meta.url));

const { main } = await import('./main.ts');
// Node itself would print the error with its control characters. `main` makes stderr remove them.
process.on('uncaughtException', (error) => {
  process.stderr.write(`${inspect(error)}\n`);
  process.exit(1);
});
await main(process.argv);
