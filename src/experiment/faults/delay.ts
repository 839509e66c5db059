import { parseFaultArgument, type Fault, buildGuestFaultCommands } from './fault.ts';

/**
 * Returns a script that runs a tc(8) command on every NIC. NICs are matched by name because a container's NICs have
 * no `device` entry in /sys.
 */
const qdiscScript = (verb: string, discipline = '') =>
  'cd /sys/class/net; for nic in *; do ' +
  `case $nic in eth* | en*) tc qdisc ${verb} dev $nic root ${discipline} || exit ;; esac; done`;

export const networkDelayFault: Fault = {
  usage: '<guest> <time>',
  options: { '--jitter <time>': 'random variation in the delay' },
  description: "delay a guest's outgoing packets, e.g. `delay molly 200ms`",
  expectedEffect:
    '`ping` times increase; if the delay approaches the corosync token timeout, the cluster fences the guest',
  requires: 'the sch_netem kernel module in the guest (or on the host, for containers)',
  randomArgs: ['500ms'],
  buildCommands(request) {
    const { args, options } = request;
    const times = [args[1], options.jitter ?? '0ms'].map((time) =>
      parseFaultArgument(time, /^\d+m?s$/, 'a duration such as 200ms'),
    );
    return buildGuestFaultCommands(
      request,
      qdiscScript('replace', `netem delay ${times.join(' ')}`),
      qdiscScript('del'),
    );
  },
};
