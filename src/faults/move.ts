import { quote } from '../hosts/quote.ts';
import { nodesOnly } from '../lab/nodes.ts';
import { administrationOf, type Fault, inGuest, sshTo } from './fault.ts';

export const move: Fault = {
  takes: '<resource>',
  does: 'a resource must leave its guest; a promoted one is demoted there: `move db`',
  see: 'the cluster stops or demotes the resource, and starts or promotes it on another guest',
  needs: 'Pacemaker',
  isGentle: true,
  atRandom: [],
  harm(asked) {
    const { lab, instance } = asked;
    const [ban, allow] = administrationOf(asked).ban(instance!);
    // The cluster keeps the ban if the guest is fenced meanwhile. So the host tries one node after the other.
    const onEachNode = nodesOnly(lab).guests.map((guest) => quote(sshTo(lab, guest, allow)));
    return { ...inGuest(asked, ban), end: ['sh', '-c', onEachNode.join(' || ')] };
  },
};
