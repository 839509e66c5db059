import { type Change, command, file } from '../model/change.ts';
import { sh } from '../model/sh.ts';
import copyRoot from './copy-root.sh';
import { type BuildDirectories, type DebianImage, withHostProxy } from './debian-image.ts';
import inSystem from './in-system.sh';

/** A distribution's cloud image, and what lab changes in it. */
export interface CloudImage extends Pick<DebianImage, 'packages' | 'files'> {
  /** The path or URL of the image: a raw or qcow2 disk. */
  readonly from: string;
  readonly sha256: string;
  /** The HTTP proxy for packages. Undefined: the apt proxy of the host, if it has one. */
  readonly proxy: string | undefined;
  /** A script for sh that runs in the system of the image. It gets the packages as its arguments. */
  readonly prepare: string;
  /** Shell commands that run on the host after `prepare`. $1 is the directory that contains the system. */
  readonly hooks: readonly string[];
}

/** Runs a command in namespaces of its own, so that its mounts and processes end with it, even if lab is killed. */
const apart = ['unshare', '--mount', '--pid', '--fork', '--kill-child'] as const;

/**
 * The commands that unpack a cloud image, and install packages in it.
 * lab installs no boot loader, because the host boots the kernel directly.
 */
export function installCloudImage(image: CloudImage, { work, root }: BuildDirectories): readonly Change[] {
  const { from, packages, proxy, prepare, files, hooks } = image;
  const proxied =
    proxy === undefined ? (['sh', '-c', withHostProxy, 'sh'] as const) : (['env', `http_proxy=${proxy}`] as const);
  const [download, disk] = [`${work}/download`, `${work}/disk`];
  const timeoutMs = 1_800_000;
  return [
    command(['rm', '-rf', '--one-file-system', work]),
    command(['mkdir', '-p', work]),
    ...fetchFile(image, download),
    command(['qemu-img', 'convert', '-O', 'raw', download, disk], { timeoutMs }),
    command([...apart, ...sh(copyRoot, disk, root)], {
      timeoutMs,
      why: `copy the root file system of ${from} to ${root}`,
    }),
    command(['rm', download, disk]),
    ...files.map(({ path, mode, text }) => file(root + path, mode, text)),
    command([...proxied, ...apart, ...sh(inSystem, root, ...sh(prepare, ...packages))], {
      timeoutMs,
      why: `install ${packages.join(' ')} in ${root}`,
    }),
    ...hooks.map((hook) => command(['sh', '-c', hook, 'sh', root])),
  ];
}

/** Copies a file from a path or URL, and checks its digest. */
export function fetchFile({ from, sha256 }: { from: string; sha256: string }, to: string): readonly Change[] {
  const sums = `${to}.sha256`;
  const timeoutMs = 3_600_000;
  return [
    /^[a-z]+:\/\//.test(from)
      ? command(['curl', '--fail', '--location', '--silent', '--show-error', '--output', to, from], { timeoutMs })
      : command(['cp', '--reflink=auto', '--sparse=always', '--remove-destination', from, to], { timeoutMs }),
    file(sums, 0o644, `${sha256}  ${to}\n`),
    command(['sha256sum', '--check', '--strict', sums], { why: `sha256sum --check ${sums}  (${sha256})` }),
    command(['rm', '-f', sums]),
  ];
}
