/** Long enough for the event loop to read everything that a pipe can hold. */
const drainMs = 100;

/** How long to wait for a program's pipes to close after it exits. A background process may keep them open. */
export const closeTimeoutMs = 1000;

/**
 * Like `setTimeout`, but reads pending output before it calls `onTimeout`. Node runs timers before I/O, so after a
 * suspend (Ctrl-Z) or on a busy machine, a plain timer would give up on output that has already arrived.
 * @returns a function that cancels the timeout
 */
export function setOutputTimeout(onTimeout: () => void, timeoutMs: number): () => void {
  let timer = setTimeout(() => (timer = setTimeout(onTimeout, drainMs)), timeoutMs);
  return () => clearTimeout(timer);
}

/** Calls `onEnd` once a program has exited and its output has been read. */
export function onOutputEnd(
  child: { once(event: 'exit' | 'close', listener: () => void): unknown },
  onEnd: () => void,
) {
  child.once('exit', () => child.once('close', setOutputTimeout(onEnd, closeTimeoutMs)));
  child.once('close', onEnd);
}
