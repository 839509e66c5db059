import type { GuestProcess } from './subreaper.ts';

/** Programs that merely launch a server and wait for it. */
const wrapperNames = /^(su|runuser|sudo|sh|bash|dash|nohup|setsid|timeout)$/;

/** Returns the server's main process: the root of the largest process tree, skipping any wrappers. */
export function findMainProcess(processes: readonly GuestProcess[]): GuestProcess | undefined {
  const listChildren = ({ pid }: GuestProcess) => processes.filter(({ parent }) => parent === pid);
  const getTreeSize = (root: GuestProcess): number =>
    listChildren(root).reduce((sum, child) => sum + getTreeSize(child), 1);
  const roots = processes.filter(({ parent }) => !processes.some(({ pid }) => pid === parent));
  let [main] = roots.toSorted((a, b) => getTreeSize(b) - getTreeSize(a));
  while (main && wrapperNames.test(main.name)) {
    const [child, other] = listChildren(main);
    if (!child || other || isSleepProcess(child)) break;
    main = child;
  }
  return main;
}

/** Checks whether a process is a script's `sleep`, which exits by itself even if the script is killed. */
export const isSleepProcess = ({ name }: GuestProcess): boolean => name === 'sleep';

/** Returns text such as `2 processes are still running (nginx)`. */
export function describeLeftoverProcesses(processes: readonly GuestProcess[]): string {
  const count =
    processes.length === 1 ? '1 process is still running' : `${processes.length} processes are still running`;
  return `${count} (${[...new Set(processes.map(({ name }) => name))].join(', ')})`;
}
