import { type LabConfig, buildLabJsonSchema, buildLabSchema } from '../config/schema/index.ts';
import { parseYamlSource } from '../config/yaml-source.ts';
import { InvalidInputError } from '../model/errors.ts';
import { driverNames } from './driver-selection.ts';

/* The schema of lab.yaml, with the names of the drivers filled in. */

/** Cached, because building the schema takes longer than parsing a file with it. */
let schema: ReturnType<typeof buildLabSchema> | undefined;

export const getLabSchema = (): ReturnType<typeof buildLabSchema> => (schema ??= buildLabSchema(driverNames));

/** Returns the JSON Schema for lab.yaml, which is used by `lab schema` and editors. */
export const getLabJsonSchema = () => buildLabJsonSchema(driverNames);

/** Parses lab.yaml without reading the files that it references. Returns undefined if it is invalid. */
export function tryParseLabConfig(text: string): LabConfig | undefined {
  try {
    return getLabSchema().safeParse(parseYamlSource(text, 'lab.yaml').data).data;
  } catch (error) {
    if (error instanceof InvalidInputError) return undefined;
    throw error;
  }
}
