import { basename, dirname, resolve } from 'node:path';
import type { Guest, Image, Lab } from './lab.ts';
import type { Install } from './schema/image.ts';
import type { WrittenLab } from './schema/index.ts';
import type { Path } from './source.ts';

/** The key `oci` of an image in lab.yaml. */
export type OciSource = Extract<Install, { by: 'oci' }>;

/** The digests of OCI images, by their names (`from`). */
export type Digests = ReadonlyMap<string, string>;

/**
 * Splits the name of an image in a file or a directory (containers-transports(5)): `oci-archive:`, `node.tar`, `:9`.
 */
const inFile = /^((?:oci|oci-archive|docker-archive):)([^:]+)(.*)$/;

/**
 * Makes the paths in the names of images absolute, because commands run in other directories.
 * @param file the path of lab.yaml
 */
export function withArchivesBeside(written: WrittenLab, file: string): WrittenLab {
  const located = <T extends { readonly install: Install }>(image: T): T => {
    const { install } = image;
    const [, , path] = (install.by === 'oci' && inFile.exec(install.from)) || [];
    return path === undefined ? image : { ...image, install: { ...install, archive: resolve(dirname(file), path) } };
  };
  const guests = Object.entries(written.guests).map(([name, guest]) => {
    return [name, { ...guest, image: guest.image && located(guest.image) }] as const;
  });
  return { ...written, image: located(written.image), guests: Object.fromEntries(guests) };
}

/**
 * How skopeo(1) finds an image: the directory in which it runs, and the name of the image there. The name has no
 * directory, because skopeo takes a colon for the end of the path.
 */
export function forSkopeo({ from, archive }: OciSource): { readonly directory: string; readonly name: string } {
  if (archive === undefined) return { directory: '/', name: from };
  const name = from.replace(inFile, (_, transport: string, __, tag: string) => transport + basename(archive) + tag);
  return { directory: dirname(archive), name };
}

/** The OCI images that the guests of a lab have, each name once. */
export function ociSourcesOf({ guests }: Pick<Lab, 'guests'>): readonly OciSource[] {
  const sources = guests.flatMap(({ image: { install } }) => (install.by === 'oci' ? [install] : []));
  return [...new Map(sources.map((source) => [source.from, source])).values()];
}

/** The same lab, with the digests of its OCI images. */
export function withDigests(lab: Lab, digests: Digests): Lab {
  const resolved = (image: Image): Image => {
    const { install } = image;
    const digest = install.by === 'oci' ? digests.get(install.from) : undefined;
    return install.by === 'oci' && digest !== undefined ? { ...image, install: { ...install, digest } } : image;
  };
  const guests = lab.guests.map((guest) => ({ ...guest, image: resolved(guest.image) }));
  return { ...lab, image: resolved(lab.image), guests };
}

/** The path of the key in lab.yaml that names the OCI image of a guest. */
export const ociKeyOf = ({ name, image }: Guest): Path =>
  image.suffix === '' ? ['image', 'oci'] : ['guests', name, 'image', 'oci'];

/** The path of the first key `oci` in lab.yaml. Undefined if there is none. */
export function firstOciKey({ image, guests }: WrittenLab): readonly string[] | undefined {
  if (image.install.by === 'oci') return ['image', 'oci'];
  const name = Object.keys(guests).find((one) => guests[one]?.image?.install.by === 'oci');
  return name === undefined ? undefined : ['guests', name, 'image', 'oci'];
}
