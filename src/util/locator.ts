import { LineCounter } from 'yaml';
import type { SourceLocation } from '../model/errors.ts';

/** Like `getLocationAtOffset`, for many offsets in one text: each look-up takes logarithmic time. */
export function createLocator(text: string, file: string): (offset: number) => SourceLocation {
  const counter = new LineCounter();
  counter.addNewLine(0);
  for (const { index } of text.matchAll(/\n/g)) counter.addNewLine(index + 1);
  return (offset) => {
    const { line, col } = counter.linePos(offset);
    return { file, line, column: col };
  };
}
