import { parseYamlSource } from '../src/config/yaml-source.ts';
import type { Lab } from '../src/config/lab.ts';

/** Stands in for a lab of which only the written lab.yaml matters. */
export const createWrittenLab = (source: string) =>
  ({ getFile: () => ({ yaml: parseYamlSource(source, 'lab.yaml') }) }) as Lab;
