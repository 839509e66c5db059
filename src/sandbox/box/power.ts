import { quoteWord } from '../../hosts/quote.ts';
import { command } from '../../model/change.ts';
import type { Step } from '../../model/step.ts';
import { runningPid } from '../running-pid.ts';
import type { Box } from './paths.ts';
import { endBox } from './stop.ts';
import { type Placed, step } from '../../steps/step.ts';

/** Where each box sees the directory `power` (paths.ts). Through the pipes there, fence_box asks the machine to cut the power of a box. */
export const powerDirectory = '/var/lib/fence_box';

/**
 * The fence agent with which Pacemaker cuts the power of a box (fence-agents' FenceAgentAPI). The agent writes its request to a named pipe,
 * and reads the exit code from another one. If no answer comes, Pacemaker kills the agent after a while, and the fencing has failed.
 */
export const fenceBox = {
  path: '/usr/sbin/fence_box',
  mode: 0o755,
  text: `#!/bin/sh
action=off port=-
while IFS='=' read -r key value; do
  case $key in
    action) action=$value ;;
    port) port=$value ;;
  esac
done
if [ "$action" = metadata ]; then
  cat << 'END'
<?xml version="1.0"?>
<resource-agent name="fence_box" shortdesc="Cuts the power of a host that lab made">
  <longdesc>Asks the machine that runs the hosts.</longdesc>
  <parameters>
    <parameter name="action"><content type="string" default="off"/></parameter>
    <parameter name="port"><content type="string"/></parameter>
  </parameters>
  <actions>
    <action name="off"/><action name="status"/><action name="monitor"/><action name="metadata"/>
  </actions>
</resource-agent>
END
  exit
fi
answer=$(mktemp -u ${powerDirectory}/XXXXXX)
mkfifo "$answer"
trap 'rm -f "$answer"' EXIT
echo "$action $port \${answer##*/}" > ${powerDirectory}/ask
read -r code < "$answer"
exit "$code"
`,
};

/**
 * A Perl program that writes the exit code into the pipe of a request. Root in a box can put any file or link there instead, so the program
 * writes only to a pipe, and follows no link. It tries for 5 s, because fence_box opens its pipe only after it has sent the request.
 */
const sendCode = `use Fcntl;
my ($pipe, $code) = @ARGV;
for (1 .. 50) {
  if (sysopen my $out, $pipe, O_WRONLY | O_NOFOLLOW | O_NONBLOCK) {
    syswrite $out, "$code\\n" if -p $out;
    last;
  }
  last unless $!{ENXIO};
  select undef, undef, undef, 0.1;
}`;

/**
 * The script that answers the requests of fence_box. $1 is the directory with the pipes. A box without a pid file is off: `status` then returns 2.
 * In the second `case`, 0 before the action means that the request names a box of this lab.
 * `<>` also opens the pipe for writing. So `read` waits for the next request, and never finds the end of the pipe.
 */
const answerScript = (boxes: readonly Box[]) => `${endBox}while read -r action port answer; do
  code=0
  case $port in
${boxes.map(({ name, state }) => `    ${name}) box=${quoteWord(`${state}/`)} ;;`).join('\n')}
    *) code=1 ;;
  esac
  case $code$action in
    0off) end_box "$box" ;;
    0status) [ -e "$box/pid" ] || code=2 ;;
    1monitor) code=0 ;; # Pacemaker names no host here.
  esac
  perl -e '${sendCode}' "$1/\${answer##*/}" $code
done <> "$1/ask"`;

/** Starts the program on the machine that cuts the power of boxes, as a switched power strip does for real hosts. */
export function powerSwitched(placed: Placed, boxes: readonly [Box, ...Box[]]): Step {
  const [{ power, powerPid: pid }] = boxes;
  // $0 is the script that answers, $1 the directory with the pipes, and $2 the pid file.
  // Other users may not read the pipe, because they would take the requests away.
  // The program outlives lab, so its output goes nowhere. fence_box gets the exit code of each request.
  const start = `mkdir -p "$1" && { [ -p "$1/ask" ] || mkfifo -m 600 "$1/ask"; } && echo $$ > "$2" && exec sh -c "$0" sh "$1" < /dev/null > /dev/null 2>&1`;
  return step(placed, async ({ host: local }) => {
    if ((await runningPid(local, { pid })) !== undefined) return [];
    return [
      command(['setsid', '--fork', 'sh', '-c', start, answerScript(boxes), power, pid], {
        why: `answer requests of fence_box in ${power}`,
      }),
    ];
  });
}
