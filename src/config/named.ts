import { badInput, LabError } from '../model/errors.ts';
import type { Guest, Lab, LabHost } from './lab.ts';

/** @param what the word for a guest in the error message @throws BadInput if the lab has no guest with this name */
export function guestNamed({ guests, name: lab }: Lab, name = '', what: 'guest' | 'node' = 'guest'): Guest {
  const guest = guests.find((one) => one.name === name);
  if (guest) return guest;
  throw badInput('GUEST', `found "${name}", expected a ${what} of ${lab}: ${guests.map((one) => one.name).join(', ')}`);
}

/** @throws BadInput if the lab has no host with this name; LabError if the lab has only one host */
export function hostNamed({ hosts }: Lab, name: string): LabHost {
  if (hosts.length === 1)
    throw new LabError('this lab has only one host', 'for a lab with two hosts on this machine: lab up --hosts 2');
  const host = hosts.find((one) => one.name === name);
  if (host) return host;
  const names = hosts.map((one) => one.name).join(', ');
  throw badInput('HOST', `found "${name}", expected a host of the lab: ${names}`);
}
