#!/usr/bin/env node
// An old Node must be able to load these imports, so that it gets as far as the version check.
import './node-version.js';
import module from 'node:module';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { createPrivateTempDirectory } from '../util/private-directory.ts';

try {
  // Use a private directory, because another user could plant code in Node's default one under /tmp.
  module.enableCompileCache(join(createPrivateTempDirectory(), 'compile-cache'));
} catch {
  // Without a private directory, lab only starts more slowly. A command that needs one reports the error.
}

// A stale build is only a warning: users cannot rebuild someone else's checkout, but must still be able to stop
// their labs.
const { warnIfBuildIsOld } = await import('./build.ts');
warnIfBuildIsOld(new URL('..', import.meta.url));

// Node's default handler would print control characters verbatim. `main` sets up process.stderr to strip them.
process.on('uncaughtException', (error) => {
  process.stderr.write(`${inspect(error)}\n`);
  process.exit(1);
});
const { main } = await import('./main.ts');
await main(process.argv);
