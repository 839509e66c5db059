import { type ConfigPatch, formatPatchedYamlLines } from '../config/config-patch.ts';
import { parseYamlSource } from '../config/yaml-source.ts';
import { readXenToolstack } from '../facts/dom0.ts';
import { hasImageData } from '../facts/image-data.ts';
import { formatCookbookCopyCommand } from '../labs/cookbook.ts';
import { getLabFilePath } from '../labs/find-lab.ts';
import { InvalidInputError } from '../model/errors.ts';
import { quoteShellWord } from '../util/quote.ts';
import type { LabContext } from './context.ts';
import { appendLabSelectionFlags } from './session.ts';

type SelectedContext = Pick<LabContext, 'lab' | 'session'>;

/** Builds the value of `image.install` for an unattended installation. */
export const buildKickstartInstall = (location: string, kickstart: string): ConfigPatch => ({
  virtInstall: { location, extraArgs: [`ks=${kickstart}`, 'text'] },
});

/** lab cannot download RHEL 5, and lab.yaml does not say where to find it. */
export class InstallMethodMissingError extends InvalidInputError {
  readonly context: SelectedContext;
  constructor({ lab, session }: SelectedContext) {
    const file = session.cookbook ? '--cookbook' : getLabFilePath(session.chosen);
    const message = `${lab.firstHost.name} uses xm, so the guests need RHEL 5; specify where to install it from`;
    super([{ place: { file }, message, hint: formatHint({ lab, session }) }]);
    this.context = { lab, session };
  }
}

const formatCookbookSteps = (): readonly string[] => [
  `to copy the cookbook's settings, run: ${formatCookbookCopyCommand()}`,
  'in lab.yaml, replace the two URLs under image.install with those of your installation tree and kickstart file',
];

function formatLinesToAdd({ lab, session }: SelectedContext): readonly string[] {
  const install = buildKickstartInstall('http://SERVER/rhel5/os', 'http://SERVER/guest.ks');
  const lines = formatPatchedYamlLines(lab, { toolstack: lab.toolstack, image: { install } });
  return [
    'put these lines in lab.yaml, with the URLs of your installation tree and kickstart file:',
    ...[...(session.chosen.file === undefined ? [lab.source] : []), ...lines].map((line) => `  ${line}`),
  ];
}

function formatHint({ lab, session }: SelectedContext): string {
  const { cookbook, host, adopt = [] } = session;
  const command = ['lab up', ...adopt.map((name) => `--adopt ${quoteShellWord(name)}`)].join(' ');
  return [
    ...(cookbook ? formatCookbookSteps() : formatLinesToAdd({ lab, session })),
    `if RHEL 5 is already installed in ${lab.image.path}, set image.install to "none" instead`,
    `then run: ${appendLabSelectionFlags(command, cookbook ? { host } : session)}`,
  ].join('\n  ');
}

/** Whether a real dom0 would install from the cookbook's example URL, which works only in the simulator. */
async function wouldUseExampleUrl({ session, lab, hosts, isSimulated }: LabContext): Promise<boolean> {
  if (!session.cookbook || isSimulated) return false;
  const host = hosts.host(lab.firstHost.name);
  const [toolstack, hasImage] = await Promise.all([readXenToolstack(host), hasImageData(host, lab.image.path)]);
  // With another toolstack, the prerequisites chapter has a more useful error.
  return toolstack === lab.toolstack && !hasImage;
}

/** @throws InstallMethodMissingError if the base image has no default source and the user has not specified one */
export async function assertInstallMethodKnown(context: LabContext): Promise<void> {
  const { image, source } = context.lab;
  const isUnspecified = image.install.by === 'none' && !parseYamlSource(source, 'lab.yaml').has(['image', 'install']);
  if (isUnspecified || (await wouldUseExampleUrl(context))) throw new InstallMethodMissingError(context);
}
