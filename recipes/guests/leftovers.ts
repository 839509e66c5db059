import type { Lab } from '../../src/config/lab.ts';
import { getHostPaths } from '../../src/config/paths.ts';
import type { LabConfig } from '../../src/config/schema/index.ts';
import { getFileDestination } from '../../src/config/setup.ts';
import { migrateLabFile } from '../../src/config/stored-format.ts';
import { decodeText, file, noticeChange } from '../../src/model/change.ts';
import type { Task } from '../../src/model/step.ts';
import { task } from '../../src/steps/task.ts';
import { joinWithAnd } from '../../src/util/text.ts';
import { tryParseLabConfig } from '../../src/drivers/lab-schema.ts';

/** Lists what a lab.yaml installs in the given guests and lab never uninstalls, as lines of the form `GUEST ITEM`. */
function listInstalledItems(config: LabConfig | undefined, guests: readonly string[]): readonly string[] {
  if (!config) return [];
  return guests.flatMap((guest) => {
    const setups = [config.setup, config.guests[guest]?.setup ?? config.setup];
    const items = setups.flatMap(({ packages, files }) => [...packages, ...files.map(getFileDestination)]);
    items.push(
      `the mirror ${config.mirror ?? 'deb.debian.org'}`,
      config.proxy ? `the proxy ${config.proxy}` : 'the default proxy setting',
    );
    if (config.cluster.stack !== 'none') items.push('the cluster stack');
    if (config.storage !== 'none') items.push('the shared storage');
    return items.map((item) => `${guest} ${item}`);
  });
}

/**
 * Extends the task that stores lab.yaml on the host so that every run reports the leftovers: items that were removed
 * from lab.yaml but remain in the guests. They are recorded before the copy that mentions them is overwritten.
 */
export const withLeftoversReported = (lab: Lab, copyTask: Task): Task =>
  task(copyTask, async (readers) => {
    const { host } = readers;
    const paths = getHostPaths(lab);
    const [changes, copy, record] = await Promise.all([
      copyTask.plan(readers),
      host.readFile(paths.lab),
      host.readFile(paths.leftovers),
    ]);
    const recorded = decodeText(record) ?? '';
    if (changes.length === 0 && recorded === '') return [];

    const copied = lab.guests.flatMap(({ name, setup }) => setup?.files.map(({ to }) => `${name} ${to}`) ?? []);
    const desired = [...listInstalledItems(lab.getFile().config, lab.existing), ...copied];
    const applied = copy && tryParseLabConfig(migrateLabFile(decodeText(copy)));
    const installed = new Set([...recorded.split('\n'), ...listInstalledItems(applied, lab.existing)]);
    const isInExistingGuest = (line: string) => lab.existing.some((guest) => line.startsWith(`${guest} `));
    const leftovers = [...installed].filter((line) => isInExistingGuest(line) && !desired.includes(line));
    const text = leftovers.map((line) => `${line}\n`).join('');
    const update = text === recorded ? [] : [file(paths.leftovers, 0o600, text, record)];
    if (leftovers.length === 0) return [...update, ...changes];

    const items = joinWithAnd([...new Set(leftovers.map((line) => line.replace(/^\S+ /, '')))]);
    const notice = `lab.yaml no longer includes ${items}, which existing guests keep until they are recreated`;
    return [...update, ...changes, noticeChange(notice)];
  });
