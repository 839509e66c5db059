#!/usr/bin/env python3
# Usage: kill-resource.py RESOURCE
# Kills the processes spawned by a resource's start action.
#
# A server is orphaned when its agent exits, but stays in Pacemaker's cgroup. That identifies the process trees
# started by agents, but not by which agent. A tree belongs to the resource if one of its processes still has the
# environment variable that Pacemaker passed to the agent, or is inspected by the resource's monitor.
import os
import re
import signal
import subprocess
import sys
import time
import xml.etree.ElementTree as xml

resource = sys.argv[1]


def read(path):
    try:
        with open(path, errors='replace') as file:
            return file.read()
    except OSError:
        return ''


def run(argv, env=None):
    try:
        result = subprocess.run(argv, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=30)
        return result.stdout.decode(errors='replace')
    except (OSError, subprocess.TimeoutExpired):
        return ''


def list_processes():
    found = {}
    for pid in map(int, filter(str.isdigit, os.listdir('/proc'))):
        before, _, after = read('/proc/%d/stat' % pid).rpartition(') ')
        if after and after[0] != 'Z':
            found[pid] = {'parent': int(after.split()[1]), 'name': before.partition('(')[2]}
    return found


def list_tree(root):
    """Returns the PIDs of a process and its descendants."""
    return {root}.union(*(list_tree(pid) for pid, process in processes.items() if process['parent'] == root))


def find_resource(pid):
    """Returns the resource whose agent started a process, according to its environment."""
    environment = '\0' + read('/proc/%d/environ' % pid)
    # Spare a running monitor so that it can detect the kill. Clone instances are named db:0, db:1 and so on.
    if re.search('\0OCF_RESKEY_CRM_meta_interval=[1-9]', environment):
        return None
    found = re.search('\0OCF_RESOURCE_INSTANCE=([^\0]*?)(:[0-9]+)?\0', environment)
    return found and found.group(1)


def list_unclaimed_trees():
    """Yields the process trees that an agent started, but whose environment no longer names a resource."""
    for pid, process in processes.items():
        # su(1) may move a server into a session scope.
        is_agent_cgroup = re.search(r'/(pacemaker\.service|session-[^/]*\.scope)\n', read('/proc/%d/cgroup' % pid))
        if process['parent'] == 1 and is_agent_cgroup and not process['name'].startswith('pacemaker'):
            if not any(map(find_resource, list_tree(pid))):
                yield list_tree(pid)


def trace_monitor_action():
    """Yields shell traces of the resource's monitor action, one for each way of obtaining them."""
    if primitive.get('class') == 'lsb':
        script = os.path.join('/etc/init.d', primitive.get('type'))
        yield run(['bash', '-x', script, 'status'])
        return
    # With -VV, the ClusterLabs shell functions trace the agent.
    yield run(['crm_resource', '--resource', resource, '--force-check', '-VV'])
    agent = '/usr/lib/ocf/resource.d/%s/%s' % (primitive.get('provider'), primitive.get('type'))
    shell = re.match(r'#!.*\b((ba)?sh)\b', read(agent))
    pairs = primitive.findall('instance_attributes/nvpair')
    env = {'OCF_RESKEY_' + pair.get('name', ''): pair.get('value', '') for pair in reversed(pairs)}
    env.update(PATH=os.environ['PATH'], OCF_ROOT='/usr/lib/ocf', OCF_RESOURCE_INSTANCE=resource)
    yield run([shell.group(1), '-x', agent, 'monitor'], env) if shell else ''


def find_monitored_pids():
    """Returns the PIDs of the unclaimed trees that the monitor action inspects."""
    trees = list(list_unclaimed_trees())
    for trace in trace_monitor_action() if trees else []:
        # Programs such as start-stop-daemon(8) read the PID file themselves.
        trace += ''.join(' ' + read(path) for path in set(re.findall(r'/[^\s\'"=]+\.pid\b', trace)))
        # A PID appears either as a separate word in a command or as part of a /proc path.
        numbers = set(map(int, re.findall(r'(?m)(?:[ =\']|/proc/)(\d+)(?=[ /\']|$)', trace)))
        monitored = [tree for tree in trees if tree & numbers]
        if monitored:
            return set().union(*monitored)
    return set()


# Unlike the CIB, crm_resource merges a primitive with its template. It prints a heading before the XML.
configured = re.search(r'(?s)<primitive .*>', run(['crm_resource', '--resource', resource, '--query-xml']))
primitive = xml.fromstring(configured.group(0) if configured else '<primitive/>')
processes = list_processes()
victims = set()
# Many init scripts delegate to a systemd unit.
if primitive.get('class') in ('systemd', 'service', 'lsb'):
    name = os.path.basename(primitive.get('type'))
    unit = run(['systemctl', 'show', '--value', '--property', 'ControlGroup', name]).strip()
    victims = {pid for pid in processes if unit and unit + '\n' in read('/proc/%d/cgroup' % pid)}
if not victims and primitive.get('class') not in ('systemd', 'service'):
    claimed_trees = [list_tree(pid) for pid in processes if find_resource(pid) == resource]
    victims = find_monitored_pids().union(*claimed_trees)
if not victims:
    print('no process found for %s; to kill a process by name, use lab fault kill-process' % resource, file=sys.stderr)
    sys.exit(os.EX_NOINPUT)

# Suspend every process first so that no supervisor can respawn the server.
for number in (signal.SIGSTOP, signal.SIGKILL):
    for pid in victims:
        try:
            os.kill(pid, number)
        except ProcessLookupError:
            pass
deadline = time.monotonic() + 30
while True:
    survivors = victims & set(list_processes())
    if not survivors:
        break
    if time.monotonic() > deadline:
        sys.exit('processes did not exit: ' + ', '.join(processes[pid]['name'] for pid in survivors))
    time.sleep(0.05)
