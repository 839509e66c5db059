import * as z from 'zod';
import { flag, listOf, mapping, section } from './shapes.ts';
import * as is from './values.ts';

const debian = z.enum(['bookworm', 'trixie']).describe('Install this release of Debian.');
const copy = is.pathOrUrl.describe('Copy a finished image.');
const sha256 = is.sha256.describe('The sha256 of the image.');
const virtInstall = mapping({
  location: is.pathOrUrl.describe('An installation tree, as for virt-install --location.'),
  extraArgs: listOf(is.kernelArgument, 'a list of arguments').describe('Arguments of the installer’s kernel.'),
}).describe('Run the installer. Only with `toolstack: xm`.');

const install = z.union(
  [
    z.literal('none').transform((by) => ({ by })),
    mapping({ debian }).transform(({ debian: suite }) => ({ by: 'debian' as const, suite })),
    mapping({ copy, sha256 }).transform(({ copy: from, sha256 }) => ({ by: 'copy' as const, from, sha256 })),
    mapping({ virtInstall }).transform(({ virtInstall }) => ({ by: 'virtInstall' as const, ...virtInstall })),
  ],
  { error: 'none, or a mapping with one of debian, copy or virtInstall' },
);

/** An OCI image. `from` is its name in lab.yaml. */
interface FromOci {
  readonly by: 'oci';
  readonly from: string;
  /** The absolute path of its archive or directory, if it has one. */
  readonly archive?: string;
  /**
   * Identifies its layers, with 64 hexadecimal digits. Undefined until lab has read the image (context/oci-images.ts).
   */
  readonly digest?: string;
}

export type Install = z.output<typeof install> | FromOci;

const oci = is.ociName
  .optional()
  .describe('Containers: your own image, instead of `install`. docker://REGISTRY/NAME:TAG, oci-archive:FILE …');

/** Makes one value of the keys `install` and `oci` of an image. @param usual the value if both are missing */
const withOneSource =
  (usual?: Install) =>
  <Others extends object>(
    written: Others & { readonly install?: Install; readonly oci?: string },
    context: z.RefinementCtx,
  ) => {
    const { install: installed, oci: from, ...others } = written;
    const chosen = from === undefined ? (installed ?? usual) : { by: 'oci' as const, from };
    if (chosen && !(installed && from)) return { ...others, install: chosen };
    const found = chosen ? 'install and oci' : 'neither install nor oci';
    context.addIssue({ code: 'custom', path: chosen ? ['oci'] : [], message: 'one of them', params: { found } });
    return z.NEVER;
  };

export const imageSchema = section({
  path: is.path.default('/guests/default.img').describe('Its path on the host. The disks of the guests are beside it.'),
  shared: flag.default(true).describe('Whether several hosts share its directory. If not, guests stay on their host.'),
  size: is.imageSize.prefault('10G').describe('The file is sparse: it takes only the space that is in use.'),
  uuid: is.uuid.optional().describe('The uuid of its domain, which never runs. Default: calculated from the name.'),
  install: install.optional().describe('How lab makes the image. Default: {debian: bookworm}. none: the image exists.'),
  oci,
}).transform(withOneSource({ by: 'debian', suite: 'bookworm' }));

/** The image of a single guest. */
export const guestImageSchema = mapping({
  install: install
    .refine(({ by }) => by !== 'none' && by !== 'virtInstall', {
      error: 'debian or copy for a single guest',
    })
    .optional()
    .describe('How lab makes the image: debian or copy.'),
  oci,
}).transform(withOneSource());
