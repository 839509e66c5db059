import type { AgentSituation } from '../../situation.ts';

export const stopPromoted: AgentSituation = {
  title: 'promote and demote',
  says: 'stop while it is promoted, and start again',
  source: 'Pacemaker Explained, "Promotable clones": stop follows a failed demote, and an instance starts unpromoted',
  needs: 'promotion',
  async play(agent) {
    await agent.promoted();
    await agent.stop();
    await agent.startAsFormerPrimary();
  },
};
