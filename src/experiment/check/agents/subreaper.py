#!/usr/bin/env python3
# Runs programs in a guest and tracks all their descendants. `lab check` calls resource agents through it, to see which
# processes they leave behind or kill.
# Reads one JSON request per line from stdin and writes one response line to stdout. See subreaper.ts for the
# requests.
# Undoes its changes when stdin closes, which also happens if lab is killed.
import contextlib
import ctypes
import fcntl
import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import time

# Orphans are reparented to this process, even if they change their session or environment (prctl(2)).
PR_SET_CHILD_SUBREAPER = 36
ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1)

PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
# In bytes. The same limit applies to all user programs (util/user-program.ts).
MAX_OUTPUT_BYTES = 64 * 1024 ** 2
OCF_ERR_INSTALLED = 5
signals_received = []
bystanders = []
held_ports = []
undo_scripts = []
exit_calls = []
exit_codes = {}


def reap(*_):
    try:
        while True:
            pid, status = os.waitpid(-1, os.WNOHANG)
            if pid == 0:
                return
            exit_codes[pid] = os.WEXITSTATUS(status) if os.WIFEXITED(status) else 128 + os.WTERMSIG(status)
    except ChildProcessError:
        return


def read(path):
    try:
        with open(path, errors='replace') as file:
            return file.read()
    except OSError:
        return ''


def all_processes():
    for pid in filter(str.isdigit, os.listdir('/proc')):
        before, _, after = read('/proc/' + pid + '/stat').rpartition(') ')
        if after:
            state, parent = after.split()[:2]
            yield {'pid': int(pid), 'parent': int(parent), 'state': state, 'name': before.partition('(')[2]}


def processes(unit=None):
    table = {process['pid']: process for process in all_processes()}

    def is_tracked(pid):
        if unit and ('/' + unit + '\n') in read('/proc/%d/cgroup' % pid):
            return True
        while pid in table and pid not in bystanders:
            pid = table[pid]['parent']
            if pid == os.getpid():
                return True
        return False

    return [process for pid, process in sorted(table.items()) if process['state'] != 'Z' and is_tracked(pid)]


def kill(pids, name):
    for pid in pids:
        try:
            os.kill(pid, getattr(signal, name))
        except ProcessLookupError:
            pass


def spawn(argv, env, output, directory='/'):
    child = subprocess.Popen(
        argv, env=dict(env, PATH=PATH, LC_ALL='C'), cwd=directory, start_new_session=True,
        stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    # `reap` collects the exit code. This keeps subprocess from also waiting for the child.
    child.returncode = 0
    return child.pid


def call(argv, env, timeoutMs):
    """Runs a program and returns its exit code, duration and output. The result has no code if the program was killed.

    That happens on a timeout, or if this process receives a signal: a buggy agent may signal its caller, which in a
    real cluster is Pacemaker.
    """
    start_time = time.monotonic()
    del signals_received[:]
    exit_codes.clear()
    with tempfile.TemporaryFile() as output:
        try:
            pid = spawn(argv, env, output)
        except OSError as error:
            # Linux reports a missing interpreter as a missing script.
            first_line = read(argv[0]).partition('\n')[0] if isinstance(error, FileNotFoundError) else ''
            reason = 'interpreter %r not found on this guest' % first_line[2:] if first_line else str(error)
            return {'code': OCF_ERR_INSTALLED, 'ms': 0, 'output': reason, 'signals': []}
        while pid not in exit_codes and not signals_received and time.monotonic() - start_time < timeoutMs / 1000:
            # Keep an agent with runaway output from filling the guest's disk.
            if os.fstat(output.fileno()).st_size > MAX_OUTPUT_BYTES:
                kill([-pid], 'SIGKILL')
            time.sleep(0.005)
        result = {'code': exit_codes[pid]} if pid in exit_codes else {}
        if not result:
            # Like pacemaker-execd, kill the process group of an action that times out.
            kill([-pid], 'SIGKILL')
        size = output.seek(0, os.SEEK_END)
        output.seek(max(0, size - 65536))
        text = output.read(65536).decode(errors='replace')
        if size > MAX_OUTPUT_BYTES:
            text = 'the program was killed after printing more than 64 MiB'
    return dict(result, ms=round(1000 * (time.monotonic() - start_time)), output=text, signals=signals_received)


def spawn_bystander(directory):
    """Starts an unrelated process, which a correct agent must leave alone, and returns its PID."""
    bystanders.append(spawn(['sleep', '3600'], {}, subprocess.DEVNULL, directory))
    return bystanders[-1]


def hold_ports(ports):
    for port in ports:
        held_ports.append(socket.socket())
        held_ports[-1].setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        held_ports[-1].bind(('', port))
        held_ports[-1].listen()


def undo_later(script):
    undo_scripts.append(script)


def undo():
    children = [process['pid'] for process in all_processes() if process['parent'] == os.getpid()]
    kill([pid for pid in children if pid in bystanders], 'SIGKILL')
    while held_ports:
        held_ports.pop().close()
    failures = []
    while undo_scripts:
        result = call(['sh', '-c', undo_scripts.pop()], {}, 600000)
        if result.get('code') != 0:
            failures.append(result['output'])
    if failures:
        raise OSError(failures[0])


def set_exit_calls(calls):
    """Sets the programs to run on exit, and takes a lock that lasts until then, so that others can wait for them."""
    exit_calls[:] = calls
    # Subreaper.afterCleanupPrefix waits for this lock.
    fcntl.flock(os.open('/run/lab-keeper.lock', os.O_CREAT, 0o600), fcntl.LOCK_SH)


signal.signal(signal.SIGCHLD, reap)
for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGUSR1):
    signal.signal(number, lambda number, _: signals_received.append(signal.Signals(number).name))
handlers = {
    handler.__name__: handler
    for handler in (call, processes, kill, spawn_bystander, hold_ports, undo_later, undo, set_exit_calls)
}
try:
    for line in sys.stdin:
        request = json.loads(line)
        try:
            response = {'result': handlers[request.pop('do')](**request)}
        except OSError as error:
            response = {'error': str(error)}
        print(json.dumps(response), flush=True)
finally:
    with contextlib.suppress(OSError):
        undo()
    kill([process['pid'] for process in processes()], 'SIGCONT')
    for exit_call in exit_calls:
        call(**exit_call)
    kill([process['pid'] for process in processes()], 'SIGKILL')
