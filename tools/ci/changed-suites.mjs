import { execFileSync } from 'node:child_process';
import { dirname } from 'node:path/posix';

/** Whether a path starts with a pattern, in which `*` stands for part of one name and `**` for any directories. */
function matchesPrefix(path, pattern) {
  const source = pattern.replace(/\*\*\/|[*.]/g, (token) => ({ '**/': '(.*/)?', '*': '[^/]*', '.': '\\.' })[token]);
  return new RegExp(`^${source}`).test(path);
}

/** Whether a suite covers a file, lists it as a test, or has tests in a directory that contains it as a helper. */
function isAffectedBy({ covers, files = [] }, path) {
  const helperDirectories = path.endsWith('.test.ts') ? [] : files.map((file) => `${dirname(file)}/`);
  return [...covers, ...files, ...helperDirectories].some((pattern) => matchesPrefix(path, pattern));
}

/** Returns the suites from test/suites.json that must run after a change to these paths. */
export const selectAffectedSuites = (suites, paths) =>
  suites.filter((suite) => paths.some((path) => isAffectedBy(suite, path)));

/**
 * Lists the files that have changed since the current branch left `base`, including uncommitted and new ones.
 * @throws Error with git's message if `base` is not a commit
 */
export function listChangedPaths(base) {
  const git = (...args) => execFileSync('git', args, { encoding: 'utf8', stdio: 'pipe' });
  const changed = git('diff', '-z', '--name-only', '--no-renames', '--merge-base', base, '--');
  const untracked = git('ls-files', '-z', '--others', '--exclude-standard');
  return (changed + untracked).split('\0').filter(Boolean);
}
