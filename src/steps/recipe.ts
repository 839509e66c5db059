import type { CommandChange } from '../model/change.ts';
import type { HostName } from '../model/host.ts';
import type { Chapter, Node, Step, StepId } from '../model/step.ts';
import { madeFile, type WantedFile } from './made-file.ts';
import type { How, Placed } from './step.ts';

/** A step that makes a key or a disk. */
interface Making extends Placed {
  readonly file: WantedFile;
  /** Returns the command that writes the file at a path. */
  readonly by: (path: string) => CommandChange;
}

/** Collects the steps of a chapter. lab lists them in the order in which the recipe adds them. */
export class Recipe {
  readonly chapter: Chapter;
  readonly #nodes: Node[] = [];

  constructor(id: string, title: string) {
    this.chapter = { id, title, nodes: this.#nodes };
  }

  /** Adds a step or a trial, and returns it for the `after` of later steps. */
  add<N extends Node>(node: N): N {
    this.#nodes.push(node);
    return node;
  }

  /** Adds a step that makes a file, if it is missing. */
  make({ file, by, ...placed }: Making): Step {
    return this.add(madeFile(placed, file, by));
  }

  /**
   * Adds a step of a driver.
   * @param how undefined if this lab needs no such step
   * @returns the step, or nothing
   */
  addOn<N extends Node>(on: HostName, id: StepId, after: readonly Node[], how: How<N> | undefined): readonly N[] {
    return how ? [this.add(how({ id, on, after }))] : [];
  }

  /** As `addOn`, for each of these guests or hosts. Each id ends with the name of its machine: `-molly`. */
  addOnEach<N extends Node>(
    machines: readonly { readonly name: HostName }[],
    id: StepId,
    after: readonly Node[],
    how: How<N> | undefined,
  ): readonly N[] {
    return machines.flatMap(({ name }) => this.addOn(name, `${id}-${name}`, after, how));
  }
}

/** The last of these groups that has steps. A step waits for it if the groups follow each other, and some are empty. */
export const lastOf = (...groups: readonly (readonly Node[])[]): readonly Node[] =>
  groups.findLast((group) => group.length > 0) ?? [];
