import { createLabResolver, parseLabFile } from '../src/labs/parse-lab.ts';

/** Parses a lab.yaml, and returns the function that builds its lab from the discovered state. */
export const createResolver = (text: string, file: string, hypervisor?: string, excluded?: readonly string[]) =>
  createLabResolver(parseLabFile(text, file), hypervisor, excluded);
