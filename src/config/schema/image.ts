import * as z from 'zod';
import { booleanSchema, listSchema, strictMappingSchema, sectionSchema } from './shapes.ts';
import * as values from './values.ts';

const debian = z.enum(['bookworm', 'trixie']).describe('The Debian release to install.');
/** LAB_TEST_RELEASE lets lab's own tests run on the other release. See CONTRIBUTING.md. */
const defaultRelease = debian.catch('bookworm').parse(process.env.LAB_TEST_RELEASE);
const copy = values.pathOrUrlSchema.describe('The path or URL of a prebuilt image to copy.');
const sha256 = values.sha256Schema.describe('The SHA-256 checksum of the prebuilt image. Required with `copy`.');
const virtInstall = strictMappingSchema({
  location: values.pathOrUrlSchema.describe(
    'The path or URL of the installation tree, which is passed to `virt-install --location`.',
  ),
  extraArgs: listSchema(values.kernelArgumentSchema, 'a list of arguments').describe(
    'Kernel arguments for the installer.',
  ),
}).describe('Installs the OS with `virt-install`. Requires `toolstack: xm`.');

const install = z.union(
  [
    z.literal('none').transform((by) => ({ by })),
    strictMappingSchema({ debian }).transform(({ debian: suite }) => ({ by: 'debian' as const, suite })),
    strictMappingSchema({ copy, sha256 }).transform(({ copy: from, sha256 }) => ({
      by: 'copy' as const,
      from,
      sha256,
    })),
    strictMappingSchema({ virtInstall }).transform(({ virtInstall }) => ({
      by: 'virtInstall' as const,
      ...virtInstall,
    })),
  ],
  { error: '"none", or a mapping with one of the keys "debian", "copy" or "virtInstall"' },
);

/** An OCI image. `from` is its reference in lab.yaml. */
interface OciInstall {
  readonly by: 'oci';
  readonly from: string;
  /** The absolute path of its archive or directory, if it has one. */
  readonly archive?: string;
  /** 64 hex digits that identify its layers. Undefined until the image has been read (places/sandbox/oci/pull.ts). */
  readonly digest?: string;
}

/** How an OS image is built or obtained. */
export type ImageInstallMethod = z.output<typeof install> | OciInstall;

const oci = values.ociReferenceSchema
  .optional()
  .describe(
    'An OCI image to boot from (containers only), such as `docker://REGISTRY/NAME:TAG` or `oci-archive:FILE`. ' +
      'Cannot be combined with `install`.',
  );

/**
 * Returns a transform that merges an image's `install` and `oci` keys into one value.
 * @param fallback - used if neither key is set
 */
const mergeImageSource =
  (fallback?: ImageInstallMethod) =>
  <Others extends object>(
    input: Others & { readonly install?: ImageInstallMethod; readonly oci?: string },
    context: z.RefinementCtx,
  ) => {
    const { install: installed, oci: from, ...others } = input;
    const chosen = from === undefined ? (installed ?? fallback) : { by: 'oci' as const, from };
    if (chosen && !(installed && from)) return { ...others, install: chosen };
    context.addIssue({
      code: 'custom',
      path: chosen ? ['oci'] : [],
      message: chosen
        ? 'cannot be combined with "install"; remove one of the two keys'
        : 'either "install" or "oci" must be set',
      params: { verbatim: true },
    });
    // eslint-disable-next-line @typescript-eslint/no-unsafe-never -- z.NEVER marks a failed transform.
    return z.NEVER;
  };

export const imageSchema = sectionSchema({
  path: values.persistentPathSchema
    .default('/guests/default.img')
    .describe('The path to the base image on the host. Guest disks are stored in the same directory.'),
  shared: booleanSchema
    .default(true)
    .describe(
      'Whether the image directory is on storage that all hosts share. If `false`, guests cannot migrate ' +
        'between hosts.',
    ),
  size: values.imageSizeSchema
    .prefault('10G')
    .describe('The image size. The file is sparse, so unused space is not allocated.'),
  uuid: values.uuidSchema
    .optional()
    .describe(
      'The UUID of the template VM that is defined for the base image. This VM is never started. By default, ' +
        'the UUID is derived from the lab name.',
    ),
  install: install
    .optional()
    .describe(
      'How to build the image. Set to `none` to use an image that already exists at `image.path`. Default: ' +
        '`{debian: bookworm}`. A cman cluster has no default.',
    ),
  oci,
}).transform(mergeImageSource({ by: 'debian', suite: defaultRelease }));

/** The image of a single guest. */
export const guestImageSchema = strictMappingSchema({
  install: install
    .refine(({ by }) => by !== 'none' && by !== 'virtInstall', {
      error: 'a per-guest image supports only the "debian" and "copy" install methods',
      params: { verbatim: true },
    })
    .optional()
    .describe('How to build this guest’s image. Only the `debian` and `copy` methods are supported here.'),
  oci,
}).transform(mergeImageSource());
