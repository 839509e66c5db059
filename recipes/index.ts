import { type Lab, scopeLabToHost } from '../src/config/lab.ts';
import { filterLabToNodes } from '../src/config/nodes.ts';
import type { Chapter, Step } from '../src/model/step.ts';
import { prerequisitesChapter } from './0-prerequisites.ts';
import { fencingKeyChapter } from './1-fencing-key.ts';
import { diskImagesChapter } from './2-disk-images.ts';
import { baseImageChapter } from './3-base-image.ts';
import { guestDefinitionsChapter } from './4-guest-definitions.ts';
import { guestConfigurationChapter } from './5-guest-configuration.ts';
import { healthChapter } from './11-health.ts';
import { adoptionChapter } from './guests/adoption.ts';
import { additionalHostChapter } from './hosts/additional-host.ts';
import { removedGuestsChapter } from './guests/removed-guests.ts';
import { getStackRecipes } from './stack.ts';

/**
 * Builds the chapters that `lab up` runs and wires up their dependencies. Unlike the cookbook, lab installs the
 * fencing key before booting the guests, and tests fencing before starting the cluster.
 * @param sandbox - the steps that create the sandbox, which run first
 * @throws InvalidInputError
 */
export function buildRecipeChapters(lab: Lab, sandbox: readonly Step[] = []): readonly Chapter[] {
  const stack = getStackRecipes(lab);
  const chapters: Chapter[] = [];
  /** Adds a chapter and returns its steps so that later chapters can depend on them. */
  const add = (chapter: Chapter) => {
    chapters.push(chapter);
    return chapter.steps;
  };

  const ready = add(prerequisitesChapter(sandbox, scopeLabToHost(lab)));
  // Keys and images need no network, so a single-host sandbox creates them in parallel with its bridge.
  const runsInBackground = ({ purpose }: Step) => purpose === 'network' && lab.ownsHosts && lab.hosts.length === 1;
  const checked = [...ready.filter((step) => !runsInBackground(step)), ...add(adoptionChapter(ready, lab))];
  const removed = add(removedGuestsChapter(checked, lab));
  const key = add(fencingKeyChapter([...checked, ...removed], lab));
  const emptyImages = add(diskImagesChapter([...checked, ...removed], scopeLabToHost(lab)));
  const image = add(baseImageChapter([...checked, ...removed, ...emptyImages], scopeLabToHost(lab)));
  const otherHosts = lab.hosts
    .slice(1)
    .flatMap((host) => add(additionalHostChapter({ ...lab, host }, { sandbox, key, image })));
  const guests = add(guestDefinitionsChapter([...image, ...otherHosts], lab));
  const configured = add(guestConfigurationChapter([...key, ...guests], lab));
  const booted = add(stack.bootChapter([...ready, ...guests, ...configured], lab));
  const daemon = add(stack.fenceDaemonChapter([...ready, ...key], scopeLabToHost(lab)));
  const tested = add(stack.fenceTestChapter([...daemon, ...booted], filterLabToNodes(lab)));
  const cluster = stack.buildClusterChapters([...booted, ...tested], filterLabToNodes(lab)).flatMap(add);
  add(healthChapter(cluster, lab));

  return chapters.filter(({ steps }) => steps.length > 0);
}
