import { quoteArgv } from '../../model/quote.ts';
import type { CommandObserver } from '../../hosts/shell-host.ts';
import type { FileReader, Host, HostPool } from '../../model/host.ts';
import { wrapHosts } from './wrap-hosts.ts';

/** Wraps simulated hosts so that they report every read and command, as `ShellHost` does for real ones. */
export function observeHosts<T extends HostPool>(hosts: T, observe: CommandObserver): T {
  return wrapHosts(hosts, (host) => observeHost(host, observe));
}

function observeHost(host: Host, observe: CommandObserver): Host {
  const watch = async <T>(
    description: string,
    work: () => Promise<T>,
    outcome: (result: T) => Parameters<ReturnType<CommandObserver>>[0] = () => ({ code: 0, stderr: '' }),
  ): Promise<T> => {
    const end = observe(host.name, description);
    try {
      const result = await work();
      end(outcome(result));
      return result;
    } catch (error) {
      end({ stderr: error instanceof Error ? error.message : String(error) });
      throw error;
    }
  };
  const observeReader = (reader: FileReader, suffix = ''): FileReader => ({
    readFile: (path) => watch(`read ${path}${suffix}`, () => reader.readFile(path)),
    stat: (path) => watch(`stat ${path}${suffix}`, () => reader.stat(path)),
    digest: (path) => watch(`sha256sum ${path}${suffix}`, () => reader.digest(path)),
    list: (path) => watch(`ls ${path}${suffix}`, () => reader.list(path)),
  });
  return {
    name: host.name,
    ...observeReader(host),
    disk: (image) => observeReader(host.disk(image), ` in ${image}`),
    read: (argv, input) =>
      watch(
        quoteArgv(argv),
        () => host.read(argv, input),
        (result) => result,
      ),
    run: (argv, options) =>
      watch(
        quoteArgv(argv),
        () => host.run(argv, options),
        (result) => result,
      ),
    writeFile: (path, bytes, mode, midway) => watch(`write ${path}`, () => host.writeFile(path, bytes, mode, midway)),
  };
}
