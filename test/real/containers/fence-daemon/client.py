#!/usr/bin/env python3
# A client of the fence daemon that can misbehave. It runs in the network namespace of a guest.
#   client.py packet KEY ADDRESS OPERATION DOMAIN    prints a signed request, in hexadecimal
#   client.py send KEY PACKET [hold]                 sends it, and prints the answer; `hold` waits for a line first
#   client.py fuzz KEY ADDRESS SEED COUNT            sends rubbish, and prints how often the daemon called back
#   client.py short KEY PACKET                       sends a short challenge, and prints what the daemon signs
#   client.py mirror KEY PACKET PACKET               lets the second call answer the challenge of the first one
#   client.py flood KEY ADDRESS silent|whole COUNT   asks for many calls, keeps them open, and prints their number
import contextlib, hashlib, io, os, random, socket, struct, sys, time

GROUP, PORT, OWN_PORT = '225.0.0.12', 1229, 4711
OPERATIONS = ['null', 'off', 'reboot', 'on', 'status', 'monitor', 'list']
command, key_file, *words = sys.argv[1:]
with open(key_file, 'rb') as file:
    key = file.read()


def digest(data):
    return hashlib.sha256(key + data).digest().ljust(64, b'\0')


def signed(body):
    return body + digest(body + bytes(64))


def packet(address, operation, domain):
    fields = OPERATIONS.index(operation), 2, 4, 0, domain.encode(), socket.inet_aton(address), OWN_PORT
    return signed(struct.pack('<4B64s28sH', *fields) + os.urandom(10) + struct.pack('<I', socket.AF_INET))


def listener(timeout):
    server = socket.create_server(('', OWN_PORT))
    server.settimeout(timeout)
    return server


def send(data):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp:
        udp.sendto(data, (GROUP, PORT))


def answer_to(data, hold=None):
    server = listener(60)
    send(data)
    daemon, _ = server.accept()
    server.close()
    incoming = daemon.makefile('rb')
    if hold:
        print('called', flush=True)
        sys.stdin.readline()
    daemon.sendall(os.urandom(64))
    incoming.read(64)
    daemon.sendall(digest(incoming.read(64)))
    return incoming.read().hex() or 'nothing'


def short(data):
    server = listener(60)
    send(data)
    daemon, _ = server.accept()
    daemon.sendall(bytes(14))
    daemon.shutdown(socket.SHUT_WR)
    return daemon.makefile('rb').read().hex() or 'nothing'


def mirror(*packets):
    server = listener(60)
    first, second = (send(data) or server.accept()[0].makefile('rwb', 0) for data in packets)
    first.write(os.urandom(64))
    second.write(io.BufferedReader(first).read(128)[64:])
    return second.read(64).hex() or 'nothing'


def flood(address, kind, count):
    server, calls = listener(3), []
    for _ in range(int(count)):
        send(packet(address, 'status', 'molly'))
    with contextlib.suppress(TimeoutError):
        while True:
            calls.append(server.accept()[0])
            if kind == 'whole':
                calls[-1].sendall(os.urandom(64))
                calls[-1].sendall(digest(calls[-1].makefile('rb').read(128)[64:]))
    print(len(calls), flush=True)
    # One byte must not give a call more time.
    while True:
        for call in calls:
            with contextlib.suppress(OSError):
                call.send(b'x')
        time.sleep(1)


def rubbish(address, choice):
    valid = bytearray(packet(address, 'off', 'frederick'))
    kind = choice.randrange(5)
    if kind == 0:
        return choice.randbytes(choice.randrange(1400))
    if kind == 1:
        return valid[:choice.randrange(len(valid))]
    if kind == 2:
        return valid + choice.randbytes(1 + choice.randrange(100))
    if kind == 3:
        valid[choice.randrange(len(valid))] ^= 1 << choice.randrange(8)
        return valid
    # A guest that has the key signs rubbish. The hash type and its own address stay, and the port is closed.
    body = bytearray(choice.randbytes(112))
    body[0], body[1], body[68:72], body[96:98] = choice.randrange(9), 2, socket.inet_aton(address), b'\1\0'
    return signed(bytes(body))


def fuzz(address, seed, count):
    server, choice = listener(1), random.Random(seed)
    for _ in range(int(count)):
        send(rubbish(address, choice))
        # The socket of the daemon holds only some hundred packets.
        time.sleep(0.002)
    try:
        server.accept()
    except TimeoutError:
        return 'no call'
    return 'called'


if command == 'packet':
    print(packet(*words).hex())
elif command == 'send':
    print(answer_to(bytes.fromhex(words[0]), *words[1:]))
elif command == 'short':
    print(short(bytes.fromhex(words[0])))
elif command == 'mirror':
    print(mirror(*map(bytes.fromhex, words)))
elif command == 'flood':
    flood(*words)
else:
    print(fuzz(*words))
