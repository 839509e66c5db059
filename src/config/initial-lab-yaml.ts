import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { stringify } from 'yaml';

/** The user's raw answers to the `lab init` prompts. They are validated later by `parseLab`. */
export interface InitAnswers {
  /** The value of `hypervisor`. If undefined, lab selects the VM hypervisor itself. */
  readonly hypervisor?: string;
  readonly name: string;
  /** The guest names. Node IDs, MAC addresses and IP addresses are assigned in this order. */
  readonly guests: readonly string[];
  /** Memory per guest, such as `512M`. */
  readonly memory: string;
  /** The guests' subnet, such as `192.168.77.0/24`. */
  readonly subnet: string;
  /** The value of `host`. If undefined, the key is omitted from lab.yaml. */
  readonly host?: string;
}

export const DEFAULT_INIT_ANSWERS: InitAnswers = {
  name: 'lolcats',
  guests: ['molly', 'frederick'],
  memory: '512M',
  subnet: '192.168.77.0/24',
};

/** Renders a new lab.yaml by substituting the answers into the commented examples/lab.yaml. */
export function renderInitialLabYaml({ hypervisor, name, guests, memory, subnet, host }: InitAnswers): string {
  const example = readFileSync(createRequire(import.meta.url).resolve('#example'), 'utf8');
  const guestLines = guests
    .map((guest) => `  ${toYamlScalar(guest)}: { memory: ${toYamlScalar(memory)}, vcpus: 1 }\n`)
    .join('');
  // Use replacer functions, because replace() would interpret `$` in a replacement string.
  return example
    .replace(/^guests:\n(?: .*\n)+/m, () => (guests.length === 0 ? 'guests: {}\n' : `guests:\n${guestLines}`))
    .replace(/^# network: \{ subnet: [^,]+/m, (comment) =>
      subnet === DEFAULT_INIT_ANSWERS.subnet ? comment : `network: { subnet: ${toYamlScalar(subnet)}`,
    )
    .replace(/^# hypervisor: .*/m, (comment) => (hypervisor === undefined ? comment : `hypervisor: ${hypervisor}`))
    .replace(/^# host: .*/m, (comment) => (host === undefined ? comment : `host: ${toYamlScalar(host)}`))
    .replace(/(?<=^name: )\S+/m, () => toYamlScalar(name));
}

/** Formats a string as a YAML scalar, quoting it if necessary. */
function toYamlScalar(text: string): string {
  // stringify quotes words such as `true`, but not a comma, which needs quotes between { and }.
  return /^[\w/][\w./-]*$/.test(text) ? stringify(text).trimEnd() : JSON.stringify(text);
}
