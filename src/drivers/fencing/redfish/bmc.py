#!/usr/bin/env python3
# A minimal Redfish server for fence_redfish, which reads a system's power state and posts a reset type.
# Requests that it cannot carry out fail, because a fence agent would take status 200 as proof of fencing.
import base64, json, os, ssl, subprocess
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

env = os.environ
system = '/redfish/v1/Systems/1'
reset = system + '/Actions/ComputerSystem.Reset'
password = base64.b64encode(('admin:' + env['PASSWORD']).encode()).decode()
# Maps each supported ResetType (DMTF DSP2046) to an action of power.sh.
actions = {'On': 'on', 'ForceOn': 'on', 'ForceOff': 'off', 'ForceRestart': 'reset', 'PowerCycle': 'reset'}

def power(action):
    command = ['sh', env['HERE'] + '/power', env['GUEST'], action]
    return subprocess.run(command, capture_output=True, text=True)

def read_system():
    return 200, {
        'PowerState': 'Off' if power('status').stdout.strip() == 'off' else 'On',
        'Actions': {'#ComputerSystem.Reset': {'target': reset, 'ResetType@Redfish.AllowableValues': list(actions)}},
    }

def reset_system(request):
    try:
        action = actions[json.loads(request)['ResetType']]
    except (KeyError, TypeError, ValueError):
        return 400, {'error': 'ResetType must be one of ' + ', '.join(actions)}
    result = power(action)
    return (200, {}) if result.returncode == 0 else (500, {'error': result.stderr.strip()})

class Handler(BaseHTTPRequestHandler):
    def respond(self, code, body):
        data = json.dumps(body).encode()
        self.send_response(code)
        self.send_header('Content-Type', 'application/json')
        self.send_header('Content-Length', str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def do_GET(self):
        self.handle_path({
            '/redfish/v1': lambda: (200, {'Systems': {'@odata.id': '/redfish/v1/Systems'}}),
            '/redfish/v1/Systems': lambda: (200, {'Members': [{'@odata.id': system}]}),
            system: read_system,
        })

    def do_POST(self):
        request = self.rfile.read(int(self.headers.get('Content-Length', 0)))
        self.handle_path({reset: lambda: reset_system(request)})

    def handle_path(self, handlers):
        path = self.path.rstrip('/')
        if path != '/redfish/v1' and self.headers.get('Authorization') != 'Basic ' + password:
            self.respond(401, {'error': 'invalid username or password'})
        elif path in handlers:
            self.respond(*handlers[path]())
        else:
            self.respond(404, {'error': 'resource not found'})

server = ThreadingHTTPServer((env['ADDRESS'], 443), Handler)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain('certificate.pem', 'key.pem')
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
