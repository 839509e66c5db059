import { readFileSync } from 'node:fs';

/** The Pacemaker versions in captured/, which its README describes. */
export const capturedVersions = ['2.1.5', '3.0.0'] as const;

export const readCaptured = (version: string, file: string): string =>
  readFileSync(new URL(`captured/${version}/${file}`, import.meta.url), 'utf8');
