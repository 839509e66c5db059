/** Maps each transitional resource state (`ClusterEvent.state`) to the agent action in progress. */
export const actionsByState: Readonly<Record<string, string>> = {
  starting: 'start',
  stopping: 'stop',
  promoting: 'promote',
  demoting: 'demote',
};
