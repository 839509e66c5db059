import { collectDoctorFindings } from '../../src/api/diagnosis/diagnose-run.ts';
import type { DoctorFinding } from '../../src/drivers/checks/check.ts';
import { diagnoseFindings } from '../../src/api/diagnosis/run-checks.ts';
import type { Host, HostPool } from '../../src/model/host.ts';
import { lab as debianLab, type TestWorld } from '../simulator/world.ts';
import { formatHints } from '../../src/model/hint.ts';

/** Overrides for one simulated host: stdout by command prefix, and file contents by path. */
export interface HostStubs {
  readonly message?: Readonly<
    Record<string, string | { readonly code: number; readonly stdout?: string; readonly stderr?: string }>
  >;
  readonly files?: Readonly<Record<string, string>>;
}

/** Wraps simulated hosts with stubbed responses for cases that the simulator does not model. */
export function stubHostResponses(hosts: HostPool, stubs: Readonly<Record<string, HostStubs>>): HostPool {
  const stubHost = (name: string): Host => {
    const host = hosts.host(name);
    const { message = {}, files = {} } = stubs[name] ?? {};
    const findStub = (argv: readonly string[]) =>
      Object.entries(message).find(([prefix]) => argv.join(' ').startsWith(prefix))?.[1];
    return new Proxy(host, {
      get(target, property) {
        if (property === 'read' || property === 'run') {
          return async (argv: Parameters<Host['run']>[0], options = {}) => {
            const output = findStub(argv);
            if (typeof output === 'string') return { argv, ending: 'exited', code: 0, stdout: output, stderr: '' };
            if (output) return { argv, ending: 'exited', stdout: '', stderr: '', ...output };
            return property === 'read' ? target.read(argv) : target.run(argv, options);
          };
        }
        if (property === 'readFile') {
          return async (path: string) =>
            files[path] === undefined ? target.readFile(path) : Buffer.from(files[path] ?? '');
        }
        const value: unknown = Reflect.get(target, property, target);
        return typeof value === 'function' ? (value.bind(target) as unknown) : value;
      },
    });
  };
  return { host: stubHost, warm: () => {} } as unknown as HostPool;
}

/** Runs the doctor checks and returns the findings and diagnosis. */
export async function diagnoseWorld(
  { hosts, lab: worldLab = debianLab }: Pick<TestWorld, 'hosts'> & Partial<TestWorld>,
  stubs: Readonly<Record<string, HostStubs>> = {},
  lab = worldLab,
) {
  const findings = formatHints(await collectDoctorFindings({ lab, hosts: stubHostResponses(hosts, stubs) }));
  const diagnosis = formatHints(diagnoseFindings(findings));
  return { findings, diagnosis, cause: diagnosis.cause?.name };
}

export const getLayerState = (findings: readonly DoctorFinding[], layer: string) =>
  findings.find((finding) => finding.layer === layer)?.state;

/** Formats findings for an assertion message. */
export const formatTestFindings = (findings: readonly DoctorFinding[]) =>
  findings.map(({ layer, state, observed }) => `${state} ${layer}: ${observed}`).join('\n');

/** Renders `ip maddr show` output for a dom0 that has joined 225.0.0.12 on `device`. */
export const renderMaddrOutput = (device: string) =>
  `1:\tlo\n\tinet  224.0.0.1\n3:\t${device}\n\tlink  01:00:5e:00:00:0c\n\tinet  225.0.0.12\n\tinet  224.0.0.1\n`;
