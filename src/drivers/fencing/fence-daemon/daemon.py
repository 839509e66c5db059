#!/usr/bin/env python3
# Handles fence_xvm(8) requests for guests managed by xl, as fence_xvmd does in the cookbook.
#
# A guest sends a signed request to a multicast group, and the daemon connects back to it over TCP. Both sides prove
# that they hold the key. The daemon then performs the operation and responds with a single byte.
# The wire format follows fence-agents 4.12 (agents/virt/include/xvm.h, common/simple_auth.c), with SHA-256 and
# IPv4. Some log messages mirror fence_virtd's, because drivers/fencing/diagnose-request.ts matches on them.
#
# Guests are untrusted, so every resource that they can consume is bounded: connections, connection time, xl
# processes, log lines and stored requests.
import argparse
import collections
import hashlib
import hmac
import os
import re
import socket
import struct
import subprocess
import threading
import time

OPERATIONS = NULL, OFF, REBOOT, ON, STATUS, MONITOR, LIST = 'null', 'off', 'reboot', 'on', 'status', 'monitor', 'list'
POWER_OPERATIONS = OFF, REBOOT, ON
SUCCESS, FAILURE, IS_OFF, DENIED, LIST_FOLLOWS = b'\0', b'\1', b'\2', b'\3', b'\xfd'

# Operation, hash type, domain, client address, client port, sequence number, signature.
PACKET = struct.Struct('<BB2x64s4s24xH6xI4x64s')
# Name, UUID, and 1 if the guest is running.
LIST_ENTRY = struct.Struct('64s64sBx')
SHA256, HASH_BYTES, KEY_BYTES = 2, 64, 4096
# Linux socket options that Python has no constants for (socket(7), ip(7)).
SO_TIMESTAMP, IP_MULTICAST_ALL = 29, 49
TIMEVAL = struct.Struct('ll')

# In seconds. fence_xvm resends its request every 2 s until the daemon connects back. An older packet is therefore
# useless, and the response might reach a later fence_xvm process that sent a different request.
MAX_REQUEST_AGE, HANDSHAKE_TIMEOUT, COMMAND_TIMEOUT = 5, 20, 600
# TasksMax in unit.ts allows for this many connections.
CONNECTIONS_PER_CLIENT = 4
LINES_PER_MINUTE = 60
REPLAY_CACHE_SIZE = 50_000
# The daemon prefixes its challenges with these bytes and refuses to sign anything with that prefix. This prevents a
# reflection attack, in which a client without the key has the daemon sign its own challenge on a second connection.
CHALLENGE_PREFIX = b'lab-fence-daemon'

Guest = collections.namedtuple('Guest', 'name uuid address unit')
Request = collections.namedtuple('Request', 'operation domain address port sequence_number')


class RejectedError(Exception):
    """A request is invalid or unauthenticated, and gets no response."""


class OperationError(Exception):
    """A valid request could not be carried out."""


def log(text):
    os.write(1, f'{text}\n'.encode())


class RateLimitedLog:
    """Writes at most LINES_PER_MINUTE lines per topic, so that a flood cannot suppress lines on other topics."""

    def __init__(self):
        self.minute, self.counts = None, collections.Counter()

    def write(self, topic, text):
        minute = time.monotonic() // 60
        if minute != self.minute:
            self.minute, self.counts = minute, collections.Counter()
        self.counts[topic] += 1
        if self.counts[topic] <= LINES_PER_MINUTE:
            log(text)
        elif self.counts[topic] == LINES_PER_MINUTE + 1:
            log(f'Too many {topic}; suppressing these messages for up to a minute')


def printable(name):
    return re.sub(r'[^\w.-]', '?', name, flags=re.ASCII) or '-'


def run(*command):
    try:
        result = subprocess.run(command, capture_output=True, text=True, errors='replace', timeout=COMMAND_TIMEOUT)
    except (OSError, subprocess.TimeoutExpired) as error:
        raise OperationError(f'{" ".join(command)}: {error}') from error
    if result.returncode != 0:
        raise OperationError(f'{" ".join(command)}: exit code {result.returncode}: {" ".join(result.stderr.split())}')
    return result.stdout


def parse_row(line):
    """Returns a domain's name, ID and UUID. Its state may have any letter, such as S after a soft reset."""
    match = re.match(r'(.*?\S)? +(\d+) +\d+ +\d+ +[^\s\d]{6} +[\d.]+ *([\da-f-]{36})?', line)
    # Skipping the row would report its domain as off.
    if not match:
        raise OperationError(f'cannot parse this row of xl list: {line!r}')
    return match.groups('')


def find_domain_id(guest, listing):
    """Returns the guest's domain ID from the output of `xl list -v`, or None if the guest is off."""
    rows = [parse_row(line) for line in listing.split('\n')[1:] if line.strip()]
    # A listing without dom0 is incomplete and cannot be trusted.
    if not any(domain_id == '0' for _, domain_id, _ in rows):
        raise OperationError('the output of xl list is incomplete: dom0 is missing')
    for name, domain_id, uuid in rows:
        # A dying domain loses its name but keeps its UUID.
        if domain_id != '0' and (name, uuid) in ((guest.name, guest.uuid), (guest.name, ''), ('(null)', guest.uuid)):
            return domain_id
    # This could be an unmanaged clone, or the guest itself after `xl rename`.
    if any(uuid == guest.uuid for _, _, uuid in rows):
        raise OperationError(f"{guest.name}'s UUID is in use by a domain with a different name")
    if any(name == guest.name for name, _, _ in rows):
        raise OperationError(f"UUID mismatch: the running domain {guest.name} is not this lab's guest")
    return None


def read_domain_id(guest):
    return find_domain_id(guest, run('xl', 'list', '-v'))


def destroy_domain(guest, timeout):
    """Destroys the domain and waits until xl no longer lists it. Returns whether the guest was running."""
    domain_id = read_domain_id(guest)
    if domain_id is None:
        return False
    deadline = time.monotonic() + timeout
    while domain_id is not None:
        # xl fails if the domain is already dying, so rely on the next listing instead.
        try:
            run('xl', 'destroy', domain_id)
        except OperationError as error:
            log(error)
        domain_id = read_domain_id(guest)
        if domain_id is not None:
            if time.monotonic() > deadline:
                raise OperationError(f'domain {guest.name} still exists after xl destroy')
            time.sleep(0.5)
    return True


def power_off(guest, timeout):
    """Powers the guest off and keeps it from restarting. Returns whether it was running."""
    was_running = destroy_domain(guest, timeout)
    # A guest that is starting or rebooting briefly has no domain, but its unit is about to create one.
    run('systemctl', 'stop', guest.unit)
    return destroy_domain(guest, timeout) or was_running


class ReplayCache:
    """Stores the signatures of recent packets. Packets contain random bytes, so a repeated signature is a replay."""

    def __init__(self, path):
        self.path = path
        with open(path, 'a+', errors='ignore') as file:
            file.seek(0)
            self.signatures = dict.fromkeys(line[:16] for line in file.read().split())

    def add(self, signature):
        short = signature[:8].hex()
        if short in self.signatures:
            raise RejectedError('Replayed request; dropping packet')
        self.signatures[short] = None
        if len(self.signatures) <= 2 * REPLAY_CACHE_SIZE:
            with open(self.path, 'a') as file:
                file.write(f'{short}\n')
            return
        self.signatures = dict.fromkeys(list(self.signatures)[-REPLAY_CACHE_SIZE:])
        with open(f'{self.path}.new', 'w') as file:
            file.writelines(f'{entry}\n' for entry in self.signatures)
        os.replace(file.name, self.path)


def read_hash(client, deadline):
    """Reads exactly HASH_BYTES. Signing fewer bytes would allow a length extension attack."""
    data = b''
    while len(data) < HASH_BYTES:
        client.settimeout(max(deadline - time.monotonic(), 0.001))
        part = client.recv(HASH_BYTES - len(data))
        if not part:
            raise RejectedError('the client closed the connection during the handshake')
        data += part
    return data


class Daemon:
    def __init__(self, options):
        self.options = options
        self.guests = [Guest(*fields.split(',')) for fields in options.guest]
        self.senders = {options.host_address, *(guest.address for guest in self.guests)}
        with open(options.key, 'rb') as file:
            key = file.read(KEY_BYTES)
        if not key:
            raise SystemExit(f'Could not read key file {options.key}: it is empty')
        self.key_hash = hashlib.sha256(key)
        self.log = RateLimitedLog()
        # Use separate replay caches, so that the cluster's monitor requests cannot evict power requests.
        self.power_replay_cache = ReplayCache(options.replay_cache)
        self.query_replay_cache = ReplayCache(f'{options.replay_cache}-questions')
        # Recent requests by address, used to ignore fence_xvm's retransmissions.
        self.recent_requests = {address: collections.OrderedDict() for address in self.senders}
        self.connection_slots = collections.defaultdict(lambda: threading.Semaphore(CONNECTIONS_PER_CLIENT))
        # Serialises xl queries. Fencing operations do not wait for this lock.
        self.query_lock = threading.Lock()
        # Serialises power operations, so that one guest survives if two try to fence each other.
        self.power_lock = threading.Lock()
        # When each guest was last powered off, by address.
        self.fenced_at = {}

    def digest(self, data):
        signature = self.key_hash.copy()
        signature.update(data)
        return signature.digest().ljust(HASH_BYTES, b'\0')

    def read_request(self, packet):
        if len(packet) != PACKET.size:
            raise RejectedError(f'Invalid request size ({len(packet)} bytes); dropping packet')
        code, hash_type, domain, address, port, sequence_number, signature = PACKET.unpack(packet)
        if hash_type < SHA256:
            raise RejectedError(f'Hash type not strong enough ({hash_type} < {SHA256})')
        if not hmac.compare_digest(signature, self.digest(packet[:-HASH_BYTES] + bytes(HASH_BYTES))):
            raise RejectedError('Key mismatch; dropping packet')
        if code >= len(OPERATIONS):
            raise RejectedError(f'Unknown operation {code}; dropping packet')
        name = domain.split(b'\0')[0].decode('latin-1')
        request = Request(OPERATIONS[code], name, socket.inet_ntoa(address), port, sequence_number)
        if request.address not in self.senders:
            raise RejectedError(f'{request.address} is not in this lab; dropping packet')
        # Record the packet even if it is then dropped, because it could be replayed later.
        cache = self.power_replay_cache if request.operation in POWER_OPERATIONS else self.query_replay_cache
        try:
            cache.add(signature)
        except OSError as error:
            # Fencing must keep working when the disk is full.
            self.log.write('disk errors', f'Cannot write to the replay cache: {error}')
        return request

    def receive(self, packet, sender, age):
        try:
            request = self.read_request(packet)
            if age > MAX_REQUEST_AGE:
                raise RejectedError(f'Stale request ({age:.0f} s old); dropping packet')
            if request.address != sender:
                raise RejectedError(f'Source address mismatch (the request claims {request.address}); dropping packet')
            if request in self.recent_requests[sender]:
                return
            # The fence_xvm port has a separate quota, so connections to the guest's other ports cannot exhaust it.
            slots = self.connection_slots[sender, request.port == self.options.port]
            if not slots.acquire(blocking=False):
                raise RejectedError('Too many open connections; dropping packet')
        except RejectedError as error:
            source = sender if sender in self.senders else 'outside the lab'
            self.log.write(f'dropped packets from {source}', f'From {sender}: {error}')
            return
        self.recent_requests[sender][request] = None
        if len(self.recent_requests[sender]) > 4 * CONNECTIONS_PER_CLIENT:
            self.recent_requests[sender].popitem(last=False)
        self.log_request(request, f'Request {request.operation} from {sender} for {printable(request.domain)}')
        threading.Thread(target=self.serve, args=(request, time.monotonic(), slots), daemon=True).start()

    def log_request(self, request, text):
        self.log.write(f'requests from {request.address}', text)

    def serve(self, request, received_at, slots):
        try:
            with socket.create_connection((request.address, request.port), HANDSHAKE_TIMEOUT) as client:
                self.authenticate(client, received_at + HANDSHAKE_TIMEOUT)
                self.respond(client, request, received_at)
        except (OSError, RejectedError) as error:
            self.log_request(request, f'Failed to call back {request.address}: {error}')
            # Retry when the client retransmits.
            self.recent_requests[request.address].pop(request, None)
        finally:
            slots.release()

    def authenticate(self, client, deadline):
        """Authenticates both sides: each sends random bytes for the other to sign."""
        client_challenge = read_hash(client, deadline)
        if client_challenge.startswith(CHALLENGE_PREFIX):
            raise RejectedError("the client reflected the daemon's own challenge")
        challenge = CHALLENGE_PREFIX + os.urandom(HASH_BYTES - len(CHALLENGE_PREFIX))
        client.sendall(self.digest(client_challenge) + challenge)
        if not hmac.compare_digest(read_hash(client, deadline), self.digest(challenge)):
            raise RejectedError('invalid challenge response')

    def respond(self, client, request, received_at):
        summary = f'{request.operation} for {printable(request.domain)}'
        try:
            response, result = self.perform(request, received_at)
        except OperationError as error:
            response, result = FAILURE, f'failed: {error}'
        self.log_request(request, f'Result of {summary}: {result}')
        try:
            client.settimeout(HANDSHAKE_TIMEOUT)
            client.sendall(response)
        except OSError as error:
            self.log_request(request, f'Failed to send the result of {summary} to {request.address}: {error}')

    def list_domains(self):
        with self.query_lock:
            return run('xl', 'list', '-v')

    def is_on(self, guest):
        return find_domain_id(guest, self.list_domains()) is not None

    def reject_if_fenced(self, request, received_at):
        if self.fenced_at.get(request.address, 0) > received_at:
            raise OperationError(f'{request.address} was itself fenced after sending this request')

    def perform(self, request, received_at):
        """Carries out a request. Returns the response and a description of the result for the log."""
        if request.operation == NULL:
            return FAILURE, 'no operation'
        if request.operation in (MONITOR, LIST):
            listing = self.list_domains()
            states = [(guest, find_domain_id(guest, listing) is not None) for guest in self.guests]
            if request.operation == MONITOR:
                return SUCCESS, 'xl is responding'
            entries = [LIST_ENTRY.pack(guest.name.encode(), guest.uuid.encode(), is_on) for guest, is_on in states]
            return b''.join([LIST_FOLLOWS, *entries, bytes(LIST_ENTRY.size)]), f'{len(entries)} guests'
        guest = next((guest for guest in self.guests if request.domain in (guest.name, guest.uuid)), None)
        if guest is None:
            return DENIED, 'denied: not a guest in this lab'
        if request.operation == STATUS:
            return (SUCCESS, 'on') if self.is_on(guest) else (IS_OFF, 'off')
        if request.operation == ON:
            if not self.is_on(guest):
                with self.power_lock:
                    self.reject_if_fenced(request, received_at)
                    run('systemctl', 'start', guest.unit)
            if not self.is_on(guest):
                raise OperationError(f'{guest.name} failed to start')
            return SUCCESS, 'on'
        return SUCCESS, self.fence(guest, request, received_at)

    def fence(self, guest, request, received_at):
        with self.power_lock:
            self.reject_if_fenced(request, received_at)
            try:
                was_running = power_off(guest, self.options.destroy_timeout)
            finally:
                # The guest may be off even after a failure.
                self.fenced_at[guest.address] = time.monotonic()
            # Bypass the rate limit, so that a guest cannot cover its tracks.
            if was_running:
                log(f'Powered off {guest.name} at the request of {request.address}')
            # As with fence_virtd, rebooting a powered-off guest leaves it off.
            if request.operation == OFF or not was_running:
                return 'off'
            # The cluster can proceed as soon as the guest is off, so do not wait for it to start. Fencing has
            # succeeded even if the start fails.
            try:
                run('systemctl', 'start', '--no-block', guest.unit)
            except OperationError as error:
                return f'off; restart failed: {error}'
            return 'off; restarting'


def listen(options):
    """Returns a socket that receives only this multicast group's packets, and only from the bridge."""
    udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    udp.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, options.bridge.encode())
    udp.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMP, 1)
    udp.setsockopt(socket.IPPROTO_IP, IP_MULTICAST_ALL, 0)
    udp.bind((options.group, options.port))
    membership = struct.pack('4s4xi', socket.inet_aton(options.group), socket.if_nametoindex(options.bridge))
    udp.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, membership)
    return udp


def notify_systemd():
    """Reports that startup is complete (sd_notify(3))."""
    path = os.environ.pop('NOTIFY_SOCKET', None)
    if path:
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.sendto(b'READY=1', re.sub('^@', '\0', path))


def main():
    parser = argparse.ArgumentParser()
    for name in 'key', 'bridge', 'group', 'host-address', 'replay-cache':
        parser.add_argument(f'--{name}', required=True)
    parser.add_argument('--port', type=int, required=True)
    parser.add_argument('--destroy-timeout', type=float, default=60, help='seconds to wait for a domain to disappear')
    parser.add_argument('guest', nargs='+', help='NAME,UUID,ADDRESS,UNIT')
    options = parser.parse_args()
    daemon = Daemon(options)
    udp = listen(options)
    log(f'Listening on {options.group}:{options.port} ({options.bridge})')
    notify_systemd()
    while True:
        packet, [(_, _, stamp)], _, (sender, _) = udp.recvmsg(2048, socket.CMSG_SPACE(TIMEVAL.size))
        seconds, microseconds = TIMEVAL.unpack(stamp)
        daemon.receive(packet, sender, time.time() - seconds - microseconds / 1e6)


main()
