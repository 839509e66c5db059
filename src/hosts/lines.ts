import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Argv } from '../model/host.ts';
import { inBackground, killGroup } from './shell.ts';

/**
 * Starts a program that prints lines until its stdin ends. It does not keep Node running.
 * @param onEnd is called if the program ends by itself, or cannot start
 * @returns a function that ends the program. lab calls neither callback afterwards
 */
export function followLines([program, ...args]: Argv, onLine: (line: string) => void, onEnd: () => void): () => void {
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'ignore'], detached: true });
  inBackground(child);
  const lines = createInterface({ input: child.stdout }).on('line', onLine);
  let hasEnded = false;
  const stop = () => {
    if (hasEnded) return;
    hasEnded = true;
    lines.off('line', onLine);
    child.stdin.destroy();
    killGroup(child.pid);
  };
  const end = () => {
    if (!hasEnded) onEnd();
    hasEnded = true;
  };
  child.once('error', end).once('close', end);
  return stop;
}
