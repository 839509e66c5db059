import { parseLab } from '../../../src/labs/parse-lab.ts';
import { assertReadOnlyCommand } from '../../../src/hosts/read-only.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import type { Argv, CommandResult, HostReader } from '../../../src/model/host.ts';

/** Parses a lab with three nodes, one client and the given `cluster` settings. */
export const parseServiceLab = (cluster: string) =>
  parseLab(
    `hypervisor: kvm\nguests: { e1: {}, e2: {}, e3: {}, client: { cluster: false } }\ncluster: { ${cluster} }`,
    'lab.yaml',
  );

/** A health check's outcome: its output, another command result or a guest failure. */
export type HealthResponse = string | Partial<CommandResult> | Error | Promise<string>;

/**
 * Fakes hosts whose guests return the given health responses.
 * @param domain - the domain state of e1
 */
export function fakeServiceHosts(responses: Record<string, HealthResponse>, domain = 'running') {
  const readers = new Map<string, HostReader>();
  const reader = (name: string) => {
    const read = async (argv: Argv) => {
      assertReadOnlyCommand(argv);
      const response =
        argv[0] === 'virsh' ? ` Id   Name   State\n------\n 1    e1     ${domain}\n` : await responses[name];
      if (response instanceof Error) throw response;
      return {
        argv,
        code: 0,
        stdout: '',
        stderr: '',
        ...(typeof response === 'string' ? { stdout: response } : response),
      };
    };
    return { name, read } as HostReader;
  };
  return (name: string) => readers.get(name) ?? assertDefined(readers.set(name, reader(name)).get(name), name);
}
