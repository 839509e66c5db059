import type { Scene, Views } from './scene.ts';

/** How long a cluster may work on one fault, in milliseconds, before `Context.slowness`. */
const longestWorkMs = 300_000;

/** Tells when a wait for the cluster is in vain. A cluster that is busy is waited for, and one that is idle is not. */
export class IdleTimer {
  readonly #scene: Scene;
  readonly #began = Date.now();
  #since = Date.now();
  #last = '';
  #askedAt = 0;

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  /**
   * Call this after each look.
   * @param views those of the nodes that should act
   * @returns for how many milliseconds nothing has changed while the cluster was idle.
   *   Infinity if the cluster has had all its time
   */
  async ms(views: Views): Promise<number> {
    const now = Date.now();
    if (now - this.#began > longestWorkMs * (await this.#scene.context.slowness())) return Infinity;
    const state = JSON.stringify([...views], (_, value: unknown) => (value instanceof Map ? [...value] : value));
    // Pacemaker logs each question whether it is idle. So lab asks once a second, and only if nothing changes.
    const isDue = state === this.#last && now - Math.max(this.#askedAt, this.#since) > 1000;
    if (isDue) this.#askedAt = now;
    const answers = isDue ? await Promise.all([...views.keys()].map((node) => this.#scene.isIdle(node))) : [];
    if (state !== this.#last || answers.includes(false)) this.#since = Date.now();
    this.#last = state;
    // A node that does not answer may only be slow. So silence counts a tenth.
    return (Date.now() - this.#since) / (views.size === 0 ? 10 : 1);
  }

  /** Counts from now, because the cluster cannot know of the fault yet. */
  restart(): void {
    this.#since = Date.now();
  }
}
