import { guestNamed } from '../lab/named.ts';
import { badInput } from '../model/errors.ts';
import { packetLoss, type Fault, macs, withLostPackets } from './fault.ts';
import { certain } from '../model/certain.ts';

export const cut: Fault = {
  takes: '<guests> [guests]',
  options: {
    '--one-way': 'only the first group cannot send to the second',
    '--network <network>': 'only in one of several networks',
  },
  does: 'two groups of guests do not reach each other: `cut molly,rei frederick`; without a second group, all others',
  see: 'one group is fenced; with a second network between them, nobody is',
  needs: 'nft on the host',
  reaction: 'one-side-wins',
  atRandom: [],
  harm(asked) {
    const { lab, words, options } = asked;
    const [from = [], to] = words.map((names) => names.split(',').map((name) => guestNamed(lab, name)));
    // Without a second group, cut off the first group from all other guests.
    const others = lab.guests.filter((guest) => !from.includes(guest));
    if (!to && others.length === 0) {
      const found = `found all guests of ${lab.name} in the first group, and no second group`;
      throw badInput('lab fault cut', found, 'name two groups: lab fault cut GUEST,GUEST GUEST');
    }
    const fromMacs = macs(lab, from, options.network);
    const toMacs = macs(lab, to ?? others, options.network);
    const rules = [`ether saddr ${fromMacs} ether daddr ${toMacs}`, `ether saddr ${toMacs} ether daddr ${fromMacs}`];
    const harm = packetLoss(asked, 'bridge forward', options.oneWay ? rules.slice(0, 1) : rules);
    return withLostPackets(asked, certain(from[0], 'a guest'), harm);
  },
};
