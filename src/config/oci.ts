import { basename, dirname, resolve } from 'node:path';
import type { Guest, Image, Lab } from './lab.ts';
import type { ImageInstallMethod } from './schema/image.ts';
import type { LabConfig } from './schema/index.ts';
import type { ConfigKeyPath } from './yaml-source.ts';

/** An image's `oci` setting in lab.yaml. */
export type OciSource = Extract<ImageInstallMethod, { by: 'oci' }>;

/** OCI image digests, keyed by image reference (`from`). */
export type OciDigestMap = ReadonlyMap<string, string>;

/** Splits a file or directory image reference (containers-transports(5)): `oci-archive:`, `node.tar`, `:9`. */
const localImagePattern = /^((?:oci|oci-archive|docker-archive):)([^:]+)(.*)$/;

/**
 * Resolves the paths in image references to absolute ones, because commands run in other directories.
 * @param file - the path of lab.yaml
 */
export function resolveOciArchivePaths(config: LabConfig, file: string): LabConfig {
  const resolveArchive = <T extends { readonly install: ImageInstallMethod }>(image: T): T => {
    const { install } = image;
    if (install.by !== 'oci') return image;
    const path = localImagePattern.exec(install.from)?.[2];
    return path === undefined ? image : { ...image, install: { ...install, archive: resolve(dirname(file), path) } };
  };
  const guests = Object.entries(config.guests).map(([name, guest]) => {
    return [name, { ...guest, image: guest.image && resolveArchive(guest.image) }] as const;
  });
  return { ...config, image: resolveArchive(config.image), guests: Object.fromEntries(guests) };
}

/**
 * Returns the working directory for skopeo(1) and the image reference to use there. The reference omits the
 * directory, because skopeo treats a colon as the end of the path. It also omits the tag of `NAME:TAG@DIGEST`: the
 * digest decides, as in Docker, and skopeo refuses to take both.
 */
export function toSkopeoReference({ from, archive }: OciSource): { readonly directory: string; readonly name: string } {
  if (archive === undefined) return { directory: '/', name: from.replace(/(?<!^[a-z-]+):[\w.-]+(?=@sha256:)/, '') };
  const name = from.replace(
    localImagePattern,
    (_, transport: string, __, tag: string) => transport + basename(archive) + tag,
  );
  return { directory: dirname(archive), name };
}

/** Lists the distinct OCI images that the guests use. */
export function listOciSources({ guests }: Pick<Lab, 'guests'>): readonly OciSource[] {
  const sources = guests.flatMap(({ image: { install } }) => (install.by === 'oci' ? [install] : []));
  return [...new Map(sources.map((source) => [source.from, source])).values()];
}

/** Returns a copy of the lab with its OCI image digests filled in. */
export function applyOciDigests(lab: Lab, digests: OciDigestMap): Lab {
  const applyDigest = (image: Image): Image => {
    const { install } = image;
    const digest = install.by === 'oci' ? digests.get(install.from) : undefined;
    return install.by === 'oci' && digest !== undefined ? { ...image, install: { ...install, digest } } : image;
  };
  const guests = lab.guests.map((guest) => ({ ...guest, image: applyDigest(guest.image) }));
  return { ...lab, image: applyDigest(lab.image), guests };
}

/** Returns the key path in lab.yaml that specifies a guest's OCI image. */
export const getOciKeyPath = ({ name, image }: Guest): ConfigKeyPath =>
  image.suffix === '' ? ['image', 'oci'] : ['guests', name, 'image', 'oci'];

/** Returns the path of the first `oci` key in lab.yaml, if any. */
export function findFirstOciKeyPath({ image, guests }: LabConfig): readonly string[] | undefined {
  if (image.install.by === 'oci') return ['image', 'oci'];
  const name = Object.keys(guests).find((guest) => guests[guest]?.image?.install.by === 'oci');
  return name === undefined ? undefined : ['guests', name, 'image', 'oci'];
}
