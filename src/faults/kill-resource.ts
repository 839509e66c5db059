import { administrationOf, type Fault, inGuest, instanceAsked } from './fault.ts';

export const killResource: Fault = {
  takes: '<resource>',
  does: 'the processes of a resource are killed',
  see: 'the next monitor fails; the cluster stops the resource, and starts it again',
  needs: 'Pacemaker, or `cluster.units`',
  isGentle: true,
  breaksResource: true,
  atRandom: [],
  harm: (asked) => inGuest(asked, ...administrationOf(asked, 'kill')(instanceAsked(asked))),
};
