import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import Module, { createRequire } from 'node:module';
import { basename, dirname, join } from 'node:path';
import { Script } from 'node:vm';
import { createDirectory } from '../util/create-directory.ts';
import { createPrivateTempDirectory } from '../util/private-directory.ts';

/*
 * Caches V8's compiled code between runs. Compiling at startup accounts for half of a short command's CPU time.
 * `module.enableCompileCache` can replace this file once lab requires Node 22.8.
 */

const modules = new Map<string, { exports: unknown }>();

/** Loads a CommonJS bundle from dist/ through the compile cache, along with any sibling bundles it requires. */
export function loadWithCompileCache(path: string): unknown {
  const loaded = modules.get(path);
  if (loaded) return loaded.exports;
  const module = { exports: {} };
  modules.set(path, module);
  const nodeRequire = createRequire(path);
  function require(name: string): unknown {
    const file = name.startsWith('./') ? join(dirname(path), name) : nodeRequire.resolve(name);
    return dirname(file) === dirname(path) ? loadWithCompileCache(file) : nodeRequire(name);
  }
  const run = compileScript(path).runInThisContext() as (...args: unknown[]) => void;
  run(module.exports, require, module, path, dirname(path));
  return module.exports;
}

/** Computes a cache file's header. V8 itself detects neither corrupt code nor code from a different source. */
const computeDigest = (source: Buffer, code: Buffer) => createHash('sha1').update(source).update(code).digest();
const digestBytes = 20;

/**
 * Returns the cache file path for a bundle.
 * @throws LabError if another user could replace the code
 */
function getCachePath(path: string): string {
  return join(createPrivateTempDirectory(), `compiled-${process.version}-${process.arch}`, basename(path));
}

function compileScript(path: string): Script {
  const source = readFileSync(path);
  const cached = ignoreErrors(() => readFileSync(getCachePath(path))) ?? Buffer.alloc(0);
  const cachedCode = cached.subarray(digestBytes);
  const isValid = computeDigest(source, cachedCode).equals(cached.subarray(0, digestBytes));
  const script = new Script(Module.wrap(String(source)), {
    filename: path,
    cachedData: isValid ? cachedCode : undefined,
  });
  if (!isValid || script.cachedDataRejected)
    pendingWrites.push(() => writeCacheFile(getCachePath(path), source, script));
  return script;
}

function writeCacheFile(file: string, source: Buffer, script: Script): void {
  createDirectory(dirname(file));
  const code = script.createCachedData();
  writeFileSync(file, Buffer.concat([computeDigest(source, code), code]));
}

/** Cache writes are deferred until exit because V8 compiles each function lazily, on its first call. */
const pendingWrites: (() => void)[] = [];
process.once('exit', () => pendingWrites.forEach(ignoreErrors));

/** Runs `work` and ignores errors. A cache failure, such as a full disk, only slows down the next start. */
function ignoreErrors<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}
