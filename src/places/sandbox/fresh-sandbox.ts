import { dirname } from 'node:path/posix';
import { type Lab, listLabImages } from '../../config/lab.ts';
import type { FutureHostSimulator } from '../../engine/plan.ts';
import type { FileReader, FileStat, Host, HostName, HostReader } from '../../model/host.ts';
import { typicalRootfsBytes } from '../../steps/images/debian-image.ts';
import { imageMarkerPath } from '../../steps/images/install-image.ts';

/** What a fresh host prints for the commands whose silence would be an error. */
const freshHostOutput: Readonly<Record<string, string>> = {
  'xl list': 'Name  ID  Mem  VCPUs  State  Time(s)\n',
  'xl list -l': '[]\n',
};

/** Simulates freshly booted sandbox hosts so that a dry run can plan the changes to them. */
export function simulateFreshSandbox(lab: Lab, hasKvm: boolean): FutureHostSimulator {
  // virt-install images and the containers' empty images are created only after the sandbox's first boot.
  const built = (lab.guestCapabilities.hasDisks ? listLabImages(lab) : []).filter(
    ({ install }) => install.by !== 'virtInstall',
  );
  const images = new Map(built.map(({ path, bytes }) => [path, bytes]));
  const { domainFiles } = lab.firstHost;
  const directories = ['/etc', '/etc/systemd', '/etc/systemd/system', domainFiles, dirname(lab.image.path)];
  const stat = async (path: string): Promise<FileStat | undefined> => {
    const bytes = images.get(path);
    const isKernel = path.endsWith('.kernel') || path.endsWith('/vmlinuz');
    const isKvm = path === '/dev/kvm' && hasKvm;
    const exists = bytes !== undefined || directories.includes(path) || isKernel || isKvm;
    if (!exists) return undefined;
    const kind = bytes === undefined ? 'directory' : 'file';
    return { kind, size: bytes ?? 0, allocated: typicalRootfsBytes, mode: 0o755, modified: 0 };
  };
  const readsNothing = async () => undefined;
  const emptyFiles: FileReader = { readFile: readsNothing, stat, digest: readsNothing, list: readsNothing };
  // Give each image its completion marker so that the plan does not rebuild it.
  const builtImage: FileReader = {
    ...emptyFiles,
    readFile: async (path) => (path === imageMarkerPath ? new Uint8Array() : undefined),
  };
  const sandboxHost: HostReader = {
    ...emptyFiles,
    name: lab.firstHost.name,
    disk: (image) => (images.has(image) ? builtImage : emptyFiles),
    // Every command succeeds, including the KVM probe.
    read: async (argv) => ({ argv, code: 0, stdout: freshHostOutput[argv.join(' ')] ?? '', stderr: '' }),
  };
  const sandboxHosts = { host: (name: HostName) => ({ ...sandboxHost, name }) as Host };
  return (name) => (lab.hosts.some((host) => host.name === name) ? sandboxHosts : undefined);
}
