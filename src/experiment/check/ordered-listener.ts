import type { CheckListener, CheckRunEvent } from './check-run.ts';

/** The listener for one of several parallel jobs. */
export interface OrderedListener extends CheckListener<CheckRunEvent> {
  /** Signals that the job has finished. */
  readonly end: () => void;
}

/** A job whose output has not been fully flushed. */
interface PendingJob {
  readonly buffered: CheckRunEvent[];
  progress?: string;
  hasEnded: boolean;
}

/**
 * Buffers the output of parallel jobs so that it appears as if they had run sequentially.
 * @returns a function that creates the listener for the next job
 */
export function createOrderedListenerFactory(listener: CheckListener<CheckRunEvent>): () => OrderedListener {
  const jobs: PendingJob[] = [];

  function flush(): void {
    for (let first = jobs[0]; first; first = jobs[0]) {
      for (const event of first.buffered.splice(0)) listener.onEvent(event);
      if (!first.hasEnded) break;
      jobs.shift();
    }
    const [progress, ...more] = jobs.flatMap((job) => (job.hasEnded ? [] : (job.progress ?? [])));
    if (progress !== undefined)
      listener.onProgress(more.length > 0 ? `${progress} (and ${more.length} more)` : progress);
  }

  return () => {
    const job: PendingJob = { buffered: [], hasEnded: false };
    jobs.push(job);
    return {
      onEvent(event) {
        job.buffered.push(event);
        flush();
      },
      onProgress(text) {
        job.progress = text;
        flush();
      },
      end() {
        job.hasEnded = true;
        flush();
      },
    };
  };
}
