import type { Lab } from '../../../../config/lab.ts';
import { listGuestNics } from '../../../../config/networks.ts';
import { InvalidInputError } from '../../../../model/errors.ts';
import { createLocator } from '../../../../util/locator.ts';
import { blankResourceFileComments } from './scan.ts';

/** In XML, matches from the start of an IPaddr or IPaddr2 primitive to a point within it. */
const insideXmlPrimitive = String.raw`<primitive\s[^<>]*\btype=["']IPaddr2?["'](?:(?!</?primitive)[^])*?`;
const xmlIpParameter = String.raw`<nvpair\s(?=[^<>]*\bname=["']ip["'])[^<>]*\bvalue=["'](?<ip>[\d.]+)`;

/** Match the `ip` parameter in XML and in commands, which may continue after a backslash. */
const virtualIpPatterns = [
  new RegExp(insideXmlPrimitive + xmlIpParameter, 'dg'),
  /\bIPaddr2?\s(?:\\\n|(?!\bIPaddr2?\s).)*?(?<![\w-])ip=["']?(?<ip>[\d.]+)/dg,
];

function findVirtualIps(text: string): readonly { readonly address: string; readonly offset: number }[] {
  const code = blankResourceFileComments(text);
  return virtualIpPatterns
    .flatMap((pattern) => [...code.matchAll(pattern)])
    .map(({ groups, indices }) => ({ address: groups?.ip ?? '', offset: indices?.groups?.ip?.[0] ?? 0 }));
}

/** Lists the virtual IPs in a resource file of any format. An address that a script computes is not found. */
export const listVirtualIps = (text: string): readonly string[] => findVirtualIps(text).map(({ address }) => address);

/** @throws InvalidInputError if a virtual IP in the resource file is also a guest's address */
export function assertVirtualIpsUnused(lab: Lab, text: string, file: string): void {
  const locate = createLocator(text, file);
  const diagnostics = findVirtualIps(text).flatMap(({ address, offset }) =>
    lab.guests
      .filter((guest) => listGuestNics(lab, guest).some((nic) => nic.address === address))
      .map(({ name }) => ({
        place: locate(offset),
        message: `virtual IP ${address} is also the address of guest ${name}`,
        hint: `choose another virtual IP, or set guests.${name}.address to another address in lab.yaml`,
      })),
  );
  if (diagnostics.length > 0) throw new InvalidInputError(diagnostics);
}
