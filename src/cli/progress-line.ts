import { readFileSync } from 'node:fs';
import type { SshPromptHandler } from '../hosts/ssh.ts';
import type { Progress } from '../model/event.ts';
import { type HostName, formatHostName } from '../model/host.ts';
import { escapeControlCharacters } from '../util/text.ts';
import { canOverwriteLines, createRawStream } from './terminal.ts';
import { formatTiming } from './timing.ts';
import { truncateText } from '../model/excerpt.ts';

/** The host of each read that is in progress. */
const pendingReads: HostName[] = [];
/** When the pending reads started (performance.now()). Undefined if there are none or the line is hidden. */
let readsStartedAt: number | undefined;
/** How long a read must take before it is shown on a terminal. Chosen to give feedback within a second. */
const showDelayMs = 700;
let isPaused = false;
let isVisible = false;
/** Whether anything has been displayed yet, either this line or other output. */
let hasShown = false;
/** The active waits, innermost last, with their start times (performance.now()). */
const waits = new Set<{ readonly what: () => Progress; readonly since: number }>();
/** When permanent output was last written. */
let lastOutputAt = 0;
let isPrompting = false;
/** Returns how long the output may be idle before a wait is shown. Logs are updated less often than terminals. */
const getMaxIdleMs = () => (readProgressLine.terminal ? 3000 : 10_000);
setInterval(refresh, 100).unref();

/** Returns the time to count a read from: now, or process start if nothing has been displayed yet. */
const getReadStartTime = () => (hasShown ? performance.now() : 0);

/** Writes to stderr without resetting the idle timer. */
function writeTransient(text: string): void {
  const before = lastOutputAt;
  createRawStream(process.stderr).write(text);
  lastOutputAt = before;
}

/** Draws the line and returns the cursor to its start, so that the next output overwrites it. */
function overwrite(line: string): void {
  // The last column stays free, and the ellipsis needs another.
  writeTransient(`\r\x1b[K${truncateText(line, process.stderr.columns - 2)}\r`);
  isVisible = true;
}

function refresh(): void {
  readsStartedAt = isPaused || pendingReads.length === 0 ? undefined : (readsStartedAt ?? getReadStartTime());
  const text = isPrompting || process.env.LAB_NO_PROGRESS ? undefined : describeProgress();
  if (text === undefined) return;
  hasShown = true;
  if (readProgressLine.terminal) overwrite(text);
  else process.stderr.write(`lab: ${text}\n`);
}

/** Describes the innermost wait or, failing that, the pending reads. Undefined if it is too early to show either. */
function describeProgress(): string | undefined {
  const now = performance.now();
  const isIdle = now - lastOutputAt >= getMaxIdleMs();
  const wait = [...waits].at(-1);
  if (wait && isIdle) {
    const { message, startedAt = wait.since, timeoutMs } = wait.what();
    return `${escapeControlCharacters(message).replace(/\s+/g, ' ')} ${formatTiming(now - startedAt, timeoutMs)}`;
  }
  if (readsStartedAt === undefined) return undefined;
  const isDue = now - readsStartedAt >= showDelayMs && (readProgressLine.terminal || isIdle);
  if (!isDue) return undefined;
  const hosts = [...new Set(pendingReads)].map(formatHostName);
  return (
    `waiting for ${hosts.length > 3 ? `${hosts.length} hosts` : hosts.join(', ')} ` + formatTiming(now - readsStartedAt)
  );
}

function erase(): void {
  if (!isVisible) return;
  // Clear the flag first: the write below re-enters this function (see `eraseBeforeWrites`).
  isVisible = false;
  writeTransient('\x1b[K');
}

/** The progress line on stderr that shows which hosts are being read, and for how long. */
export const readProgressLine = {
  /** Whether the line can be updated in place. If not, each update is printed on a new line. */
  terminal: canOverwriteLines(process.stderr),
  /** Registers a pending read and returns a function to call when it finishes. */
  begin(host: HostName): () => void {
    pendingReads.push(host);
    readsStartedAt ??= getReadStartTime();
    return () => {
      pendingReads.splice(pendingReads.indexOf(host), 1);
      if (pendingReads.length + waits.size === 0) erase();
    };
  },
  /**
   * Patches a stream to erase the line before each write. Shorter output would otherwise leave part of it visible.
   */
  eraseBeforeWrites(stream: NodeJS.WritableStream): void {
    const write = stream.write.bind(stream) as (...args: readonly unknown[]) => boolean;
    stream.write = (...args: readonly unknown[]) => {
      erase();
      lastOutputAt = performance.now();
      return write(...args);
    };
  },
  /** Hides the line while lab prints other output. */
  hide(isHidden: boolean): void {
    isPaused = isHidden;
    hasShown = true;
    erase();
  },
};

let endActivity: (() => void) | undefined;

/** Shows the current wait on the same progress line once the output has been idle for a while. */
export const waitProgressLine = {
  /** Registers a wait and returns a function to call when it finishes. */
  begin: (what: () => Progress) => {
    const wait = { what, since: performance.now() };
    waits.add(wait);
    return () => {
      waits.delete(wait);
      erase();
    };
  },
  /**
   * Shows a long command's current activity instead of its reads. Call without `text` when the command finishes.
   */
  setActivity: (text?: string): void => {
    readProgressLine.hide(true);
    endActivity?.();
    endActivity = text === undefined ? undefined : waitProgressLine.begin(() => ({ message: text }));
    if (text !== undefined && readProgressLine.terminal)
      overwrite(`  …        ${escapeControlCharacters(text).replace(/\s+/g, ' ')}`);
  },
  /** Suppresses the line while a prompt is using the terminal. */
  hideDuring<T>(question: Promise<T>): Promise<T> {
    isPrompting = true;
    return question.finally(() => (isPrompting = false));
  },
};

// The fields after the process name are state, ppid, pgrp, session, tty_nr and tpgid (proc(5)).
const [, , group, , , foreground] = readFileSync('/proc/self/stat', 'utf8')
  .replace(/^.*\) /s, '')
  .split(' ');
/** Whether ssh may read from the terminal. The kernel stops background jobs (`lab up &`) that try to. */
const isInForeground = group === foreground;

let lastLogin: Promise<unknown> = Promise.resolve();

/**
 * Lends the terminal to ssh for password prompts, one host at a time. Prompts are not allowed while a run is being
 * displayed; the argument passed to `logIn` indicates whether ssh may prompt.
 */
export const lendTerminalToSsh: SshPromptHandler = (destination, logIn) => {
  if (!isInForeground) return logIn(false);
  const login = lastLogin.then(async () => {
    if (isPaused) return logIn(false);
    readProgressLine.hide(true);
    process.stderr.write(`lab: connecting to ${destination}\n`);
    return waitProgressLine.hideDuring(logIn(true)).finally(() => readProgressLine.hide(false));
  });
  lastLogin = login.catch(() => {}); // The error goes to the caller, not to the next queued login.
  return login;
};
