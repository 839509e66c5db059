import type { Argv } from '../model/host.ts';
import { sh } from '../model/sh.ts';
import runAsProgram from './run-as-program.sh';

/** Runs a script of the user: with the interpreter in its first line (`#!/bin/bash`), else with sh. */
export const runScript = (text: string): Argv => (text.startsWith('#!') ? sh(runAsProgram, text) : ['sh', '-c', text]);
