import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { assertNoSymlinkInPath } from './symlink-guard.ts';
import type { SimulatorOptions } from './options.ts';
import { readCached } from './read-cache.ts';
import type { PendingRename, SimulatorState } from './state.ts';
import { FileTree } from './file-tree.ts';

/** A bare filesystem, a single partition, or /boot plus a volume group (as created by RHEL's installer). */
export type DiskLayout = 'whole' | 'partition' | 'lvm';

/** The file that records the layout. It lives inside the filesystem so that the two move together. */
export const layoutMarkerPath = '/.simulated-layout';

/**
 * The contents of dom0's disk images. An image is a small sparse file in dom0's tree, and its filesystem is a
 * separate directory: DIR/molly for molly's disk, DIR/images/PATH for any other. An image without such a directory
 * is unformatted.
 */
export class ImageStore {
  readonly #options: SimulatorOptions;
  readonly #state: SimulatorState;
  readonly #dom0: FileTree;
  /** An incomplete rename: the file has its new name, but its filesystem has not moved yet. */
  #pendingRename: PendingRename | undefined;

  constructor(options: SimulatorOptions, state: SimulatorState, dom0: FileTree) {
    this.#options = options;
    this.#state = state;
    this.#dom0 = dom0;
  }

  /** Returns the directory for an image's filesystem. It exists only if the image is formatted. */
  getContentsPath(image: string): string {
    const { directory, guests } = this.#options;
    const guest = guests.find(({ name, disk }) => image === (disk ?? `/guests/${name}.img`));
    return readCached(`home ${image}`, () => {
      const contentsPath = guest ? guest.name : join('images', image);
      assertNoSymlinkInPath(directory, contentsPath);
      return join(directory, contentsPath);
    });
  }

  /** Returns the directory that holds an image's files, or undefined if the image is missing or unformatted. */
  findFilesystemRoot(image: string): string | undefined {
    const pending = this.#pendingRename?.to === image ? this.#pendingRename : undefined;
    if (pending && !pending.withFiles) return undefined;
    // An installer is still writing this image.
    if (Object.values(this.#state.running).some(({ installs }) => installs?.image === image)) return undefined;
    const root = this.getContentsPath(pending?.from ?? image);
    return readCached(`tree ${image}`, () => (this.#isFile(image) && existsSync(root) ? root : undefined));
  }

  /** Returns an image's layout, or undefined if it is unformatted. */
  getLayout(image: string): DiskLayout | undefined {
    const root = this.findFilesystemRoot(image);
    if (root === undefined) return undefined;
    const markerPath = join(root, layoutMarkerPath);
    return existsSync(markerPath) ? (readFileSync(markerPath, 'utf8').trim() as DiskLayout) : 'whole';
  }

  #isFile(image: string): boolean {
    // `FileTree.stat` would recurse forever: it looks up mounts, which calls `findFilesystemRoot`.
    return statSync(join(this.#dom0.root, image), { throwIfNoEntry: false })?.isFile() ?? false;
  }

  /** Moves the extended attributes after a rename. If lab was killed after the rename, this runs again. */
  recordRename(intent: PendingRename): void {
    const { xattrs } = this.#state;
    const { from, to } = intent;
    if (xattrs[from]) xattrs[to] = xattrs[from];
    else delete xattrs[to];
    delete xattrs[from];
    if (!intent.withFiles || existsSync(this.getContentsPath(from))) this.#pendingRename = intent;
  }

  /** Moves a renamed image's filesystem to its new location. Must not be called during a read. */
  completeRename(): void {
    if (this.#pendingRename) {
      const { from, to, withFiles } = this.#pendingRename;
      this.clear(to);
      if (withFiles) {
        mkdirSync(dirname(this.getContentsPath(to)), { recursive: true });
        renameSync(this.getContentsPath(from), this.getContentsPath(to));
      }
      this.#pendingRename = undefined;
    }
    this.#state.intent = undefined;
  }

  /** Removes an image's filesystem. */
  clear(image: string): void {
    rmSync(this.getContentsPath(image), { recursive: true, force: true });
  }

  /** Creates a filesystem in an image and calls `write` to populate it. */
  build(image: string, layout: DiskLayout, write: (root: FileTree) => void): void {
    const contentsPath = this.getContentsPath(image);
    const stagingPath = `${contentsPath}.half`;
    rmSync(stagingPath, { recursive: true, force: true });
    const tree = new FileTree(stagingPath, () => this.#state.clock);
    tree.makeDirectory('/');
    if (layout !== 'whole') tree.write(layoutMarkerPath, `${layout}\n`);
    write(tree);
    this.clear(image);
    renameSync(stagingPath, contentsPath);
  }

  /** Replaces an image's filesystem with a copy of a directory. */
  populate(image: string, root: string): void {
    const contentsPath = this.getContentsPath(image);
    const stagingPath = `${contentsPath}.half`;
    rmSync(stagingPath, { recursive: true, force: true });
    cpSync(root, stagingPath, { recursive: true, preserveTimestamps: true, verbatimSymlinks: true });
    this.clear(image);
    renameSync(stagingPath, contentsPath);
  }
}
