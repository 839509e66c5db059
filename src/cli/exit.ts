import { setMaxListeners } from 'node:events';
import { closeSync } from 'node:fs';

/** Ctrl-C, kill(1), and a closed terminal. */
export const endingSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Handles signals until somebody calls the returned function. */
export function onSignals(signals: readonly NodeJS.Signals[], handle: (signal: NodeJS.Signals) => void): () => void {
  for (const signal of signals) process.on(signal, handle);
  return () => signals.forEach((signal) => process.off(signal, handle));
}

/**
 * Handles an error of stdout or stderr.
 * lab goes on if the pipe (EPIPE: `lab up | head`) or the terminal (EIO) was closed.
 * @throws other errors
 */
export function outputFailed(error: NodeJS.ErrnoException): void {
  if (error.code === 'EIO') terminalIsGone();
  else if (error.code !== 'EPIPE') throw error;
}

/** Fires when the reader of stdout has ended, as in `| head`. A command whose only work is its output ends then. */
export function outputClosed(): AbortSignal {
  const closed = new AbortController();
  setMaxListeners(0, closed.signal);
  process.stdout.once('error', () => closed.abort());
  return closed.signal;
}

/**
 * Closes stdin, stdout and stderr at exit.
 * Otherwise Node tries to reset the closed terminal, and aborts (node.cc, ResetStdio).
 */
export function terminalIsGone(): void {
  process.once('exit', () => {
    for (const descriptor of [0, 1, 2]) {
      try {
        closeSync(descriptor);
      } catch {
        // The descriptor is already closed.
      }
    }
  });
}
