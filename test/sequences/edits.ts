import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { parse, stringify } from 'yaml';
import { buildLabConfig, type LabConfig, samples } from '../rules/lab-files.ts';

/* The edits to lab.yaml that random sequences draw from. An edit maps keys to values, and `undefined` deletes a key. */

/** Besides a sample for each key in the schema, these edits add and remove a guest. */
export const labEdits: readonly LabConfig[] = [...samples, { 'guests.rei': {} }, { 'guests.frederick': undefined }];

/** The labs that sequences start from on the simulator, by toolstack. */
export const simulatedConfigs = {
  xl: buildLabConfig({}),
  xm: parse(readFileSync('examples/document.yaml', 'utf8')) as LabConfig,
} as const;

/** The simulator cannot run emulated fence devices, custom fence agents, health checks or, on RHEL, scripts. */
export const needsRealGuests = (config: LabConfig): boolean =>
  /fence_mine|health:|device: (ipmi|redfish|pdu|virsh|sbd)/.test(stringify(config)) ||
  (config.toolstack === 'xm' && stringify(config).includes('run:'));

export const guestNames: readonly string[] = ['molly', 'frederick', 'rei'];
export const anyGuest = fc.constantFrom(...guestNames);

/** Draws one of `edits`. Users add and remove guests far more often than they change any other key. */
export const anyEdit = (edits: readonly LabConfig[]): fc.Arbitrary<LabConfig> =>
  fc.oneof(
    fc.constantFrom(...edits),
    fc.tuple(anyGuest, fc.constantFrom({}, undefined)).map(([guest, value]) => ({ [`guests.${guest}`]: value })),
  );
