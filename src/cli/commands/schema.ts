import { Command } from 'commander';
import { getLabJsonSchema } from '../../drivers/lab-schema.ts';

/** Prints the JSON Schema for lab.yaml, which editors use for completion and validation. */
export const command = new Command().action(() => {
  process.stdout.write(`${JSON.stringify(getLabJsonSchema(), null, 2)}\n`);
});
