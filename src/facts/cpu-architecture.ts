import type { HostReader } from '../model/host.ts';
import { advise, labCommand, type Hint } from '../model/hint.ts';

/** The only architecture that supports VMs, as reported by `uname -m`. */
export const x86Architecture = 'x86_64';
/** The architectures that support containers. hosts/namespaces/system-calls.pl has a column for each. */
const containerArchitectures = [x86Architecture, 'aarch64'];

export const readCpuArchitecture = async (host: HostReader): Promise<string> =>
  (await host.read(['uname', '-m'])).stdout.trim();

/** Describes a lab whose guests are VMs. */
export interface VmLab {
  /** The command that creates the lab with containers instead. Undefined if they cannot run it. */
  readonly containerCommand: Hint | undefined;
}

/**
 * Returns a message and hint if guests cannot run on an architecture.
 * @param vms - undefined if the guests are containers
 */
export function findArchitectureProblem(architecture: string, vms: VmLab | undefined) {
  const remoteHint = advise('to use another machine, run: ', labCommand('up', '--host', 'ssh://HOST'));
  if (!containerArchitectures.includes(architecture))
    return {
      message: `the CPU architecture is ${architecture}, but guests require ${containerArchitectures.join(' or ')}`,
      hint: remoteHint,
    };
  if (architecture === x86Architecture || vms === undefined) return undefined;
  return {
    message: `the CPU architecture is ${architecture}, but VMs require ${x86Architecture}`,
    hint: vms.containerCommand
      ? advise('to use containers instead, run: ', vms.containerCommand, '\n', remoteHint)
      : remoteHint,
  };
}
