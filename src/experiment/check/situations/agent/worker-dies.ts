import { DoesNotApply } from '../../agent.ts';
import { isPause, mainProcess } from '../../processes.ts';
import type { AgentSituation } from '../../situation.ts';

export const workerDies: AgentSituation = {
  title: 'a server that dies',
  says: 'stop after another of its processes died',
  source: 'OCF Resource Agent API 1.1, "stop": it must succeed in each state of the resource',
  needs: 'processes',
  async play(agent) {
    const processes = await agent.running();
    const main = mainProcess(processes);
    const isLeaf = ({ pid }: { readonly pid: number }) => !processes.some(({ parent }) => parent === pid);
    const worker = processes.find((one) => one !== main && isLeaf(one) && !isPause(one));
    if (!worker) throw new DoesNotApply();
    await agent.kill([worker]);
    // The server may replace its worker, so each answer is right.
    await agent.call('monitor');
    await agent.stop();
    await agent.start('after stop');
  },
};
