import { execa } from 'execa';

export interface XlDisk {
  readonly path: string;
  readonly device: string;
  /** libxl_disk_backend and libxl_disk_format (libxl_types.idl). */
  readonly backend: number;
  readonly format: number;
  readonly script: string;
  readonly readwrite: number;
  readonly is_cdrom: number;
}

type XlValue = string | readonly XlValue[];

export interface XlConfig {
  /** The requested keys that the file sets. */
  readonly values: Readonly<Record<string, XlValue>>;
  /** Those of them that xl can also read as a number. */
  readonly numbers: Readonly<Record<string, number>>;
  /** Null for a disk that xl rejects. */
  readonly disks: readonly (XlDisk | null)[];
}

/** Parses domain config files with xl's own parser, from libxen-dev. Returns null for a file that it rejects. */
export async function parseWithXl(texts: readonly string[], keys: readonly string[] = []) {
  const { stdout } = await execa('python3', [`${import.meta.dirname}/parse-with-xl.py`, ...keys], {
    input: JSON.stringify(texts),
  });
  return JSON.parse(stdout) as readonly (XlConfig | null)[];
}
