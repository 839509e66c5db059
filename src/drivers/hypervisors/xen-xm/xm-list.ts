import { parseXenDisk, resolveDiskPath } from '../../../formats/disk-spec.ts';
import { LabError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';
import type { DomainIdentity } from '../domains.ts';
import { parseDomainTable } from '../xen/domain-table.ts';

type SExpression = string | readonly SExpression[];

/** A parenthesis, a quoted string or an atom. xend quotes any string with a space or a parenthesis in it. */
const sExpressionToken = /[()]|'((?:[^'\\]|\\[^]?)*)'?|"((?:[^"\\]|\\[^]?)*)"?|[^\s()]+/g;

/** Returns undefined if the parentheses are unbalanced. */
function parseSExpressions(text: string): readonly SExpression[] | undefined {
  const open: SExpression[][] = [[]];
  for (const [token, single, double] of text.matchAll(sExpressionToken)) {
    if (token === '(') {
      open.push([]);
      continue;
    }
    const item = token === ')' ? open.pop() : ((single ?? double)?.replace(/\\(["'\\])/g, '$1') ?? token);
    if (item === undefined || open.length === 0) return undefined;
    open.at(-1)?.push(item);
  }
  return open.length === 1 ? open[0] : undefined;
}

const listChildren = (list: readonly SExpression[], name?: string) =>
  list.filter((item) => typeof item !== 'string').filter(([head]) => name === undefined || head === name);

const listValues = (list: readonly SExpression[], name: string) =>
  listChildren(list, name).flatMap(([, value]) => (typeof value === 'string' ? value : []));

/**
 * Parses `xm list --long`, which prints one S-expression per domain:
 * `(domain (domid 1) (uuid …) (name molly) … (device (vif (mac …) …)) (device (tap (uname tap:aio:PATH) …)))`.
 * @returns undefined if the output is malformed or lacks even dom0
 */
export function parseXmLongList(stdout: string): readonly DomainIdentity[] | undefined {
  const domains = listChildren(parseSExpressions(stdout) ?? [], 'domain').map((domain) => {
    const devices = listChildren(domain, 'device').flatMap((device) => listChildren(device));
    const listDeviceValues = (name: string) => devices.flatMap((device) => listValues(device, name));
    return {
      name: listValues(domain, 'name')[0] ?? '',
      uuid: listValues(domain, 'uuid')[0],
      macs: listDeviceValues('mac'),
      disks: listDeviceValues('uname').flatMap((target) => resolveDiskPath(parseXenDisk(target)) || []),
    };
  });
  return domains.length > 0 && domains.every(({ name }) => name !== '') ? domains : undefined;
}

/** @throws LabError */
export const readXmDomains = (dom0: HostReader) => runXmList(dom0, ['--long'], parseXmLongList);

/** @throws LabError */
export const readXmDomainTable = (dom0: HostReader) => runXmList(dom0, [], parseDomainTable);

/** @throws LabError if xm fails or its output is malformed, because an empty list would imply that nothing runs */
async function runXmList<T>(
  dom0: HostReader,
  options: readonly string[],
  parse: (stdout: string) => readonly T[] | undefined,
): Promise<readonly T[]> {
  const { code, stdout, stderr } = await dom0.read(['xm', 'list', ...options]);
  // Exit code 127: xm is not installed. The step that checks the tools reports that.
  if (code === 127) return [];
  const found = code === 0 ? parse(stdout) : undefined;
  if (found !== undefined) return found;
  const reason = stderr.trim() || (code === 0 ? 'cannot parse the output' : `exit code ${code}`);
  throw new LabError(
    `on ${dom0.name}: xm list failed: ${reason}`,
    'check that xend is running on the host: service xend status',
  );
}
