import type { Argv } from '../model/host.ts';

/** Runs the script $1 as a program, so that the kernel starts the interpreter that its first line names. */
const asProgram = `file=$(mktemp) && printf '%s\\n' "$1" > "$file" && chmod 700 "$file" && "$file"
code=$?
rm -f "$file"
exit $code`;

/** Runs a script of the user: with the interpreter in its first line (`#!/bin/bash`), else with sh. */
export const runScript = (text: string): Argv =>
  text.startsWith('#!') ? ['sh', '-c', asProgram, 'sh', text] : ['sh', '-c', text];
