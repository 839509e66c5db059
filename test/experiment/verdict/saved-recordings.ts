import { readdirSync, readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import type { CheckRecording } from '../../../src/experiment/history/record.ts';
import { upgradeHistory } from './records.ts';

const directory = 'test/experiment/verdict/recordings';
export const recordingNames = readdirSync(directory).map((file) => file.replace(/\.json\.gz$/, ''));

/** Reads the recording of a whole run of `lab check`. */
export function readRecording(name: string): CheckRecording {
  const saved = JSON.parse(gunzipSync(readFileSync(`${directory}/${name}.json.gz`)).toString()) as CheckRecording;
  return {
    ...saved,
    records: saved.records.map((item) => ({ ...item, histories: item.histories?.map(upgradeHistory) })),
  };
}
