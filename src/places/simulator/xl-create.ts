import { randomBytes, randomUUID } from 'node:crypto';
import { parseXenDisk } from '../../formats/disk-spec.ts';
import { inspectDomainFile } from '../../formats/domain-file.ts';
import { parseKeyValueList } from '../../formats/vif-spec.ts';
import { bootGuest, findDomainStartError, powerOnDomain } from './boot.ts';
import { fail, succeed, type ProgramResult } from './call.ts';
import type { SimulatedWorld } from './world.ts';

/**
 * `xl create`: starts a domain from its config file.
 * @param startedAt - when the boot started (wall-clock time in ms)
 */
export function xlCreate(world: SimulatedWorld, path: string, startedAt?: number): ProgramResult {
  const text = world.dom0.tree.readText(path);
  if (text === undefined) return fail(2, `Can't open ${path}: No such file or directory`);
  const parsing = `Parsing config from ${path}`;
  const { entries, syntaxError } = inspectDomainFile(text, path);
  // xl rejects Python code and CR LF line endings, which xm accepts.
  if (syntaxError || /^[^#\n]*\r/m.test(text) || entries.values().some((entry) => entry.value === undefined))
    return fail(1, `${parsing}\n${path}: config parsing error: lexical error`);
  const value = (key: string) => entries.get(key)?.value?.toString();
  const getList = (key: string) => [entries.get(key)?.value ?? []].flat().map(String);
  const disks = getList('disk');
  const invalidDisk = disks.find((disk) => disk.split(',').includes('w!'));
  if (invalidDisk !== undefined)
    return fail(
      1,
      `${parsing}\n${path}: config parsing error in disk specification: ` +
        `unknown value for access: near \`w!' in \`${invalidDisk}'`,
    );
  const name = value('name');
  if (!name) return fail(1, `${parsing}\nxl: domain name must be specified.`);
  if (world.state.running[name])
    return fail(3, `${parsing}\nlibxl: error: libxl_create.c: Domain with name "${name}" already exists`);
  const xml = renderDomainXml(value, disks, getList('vif'));
  if (findDomainStartError(world, xml) !== undefined)
    return fail(3, `${parsing}\nlibxl: error: ${findDomainStartError(world, xml)}`);
  powerOnDomain(world, name, { by: 'xl', xml });
  bootGuest(world, name, startedAt);
  return succeed('', `${parsing}\n`);
}

const randomMac = () => `00:16:3e:${randomBytes(3).toString('hex').match(/../g)?.join(':')}`;

function renderDomainXml(
  value: (key: string) => string | undefined,
  disks: readonly string[],
  nics: readonly string[],
): string {
  const devices = [
    ...disks
      .map(parseXenDisk)
      .map(({ path, device }) => `<disk><source file='${path}'/><target dev='${device}'/></disk>`),
    ...nics
      .map(parseKeyValueList)
      .map(
        ({ mac = randomMac(), bridge = 'xenbr0' }) =>
          `<interface><mac address='${mac}'/><source bridge='${bridge}'/></interface>`,
      ),
  ];
  const memory = Number(value('memory') ?? 256);
  return (
    `<domain type='xen'><name>${value('name')}</name><uuid>${value('uuid') ?? randomUUID()}</uuid>` +
    `<memory unit='MiB'>${memory}</memory><vcpu>${value('vcpus') ?? 1}</vcpu>` +
    (value('kernel') ? `<os><kernel>${value('kernel')}</kernel><initrd>${value('ramdisk')}</initrd></os>` : '') +
    `<bootloader>${value('bootloader') ?? ''}</bootloader><devices>${devices.join('')}</devices></domain>`
  );
}
