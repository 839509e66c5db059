import { describe } from 'vitest';
import { definePowerStateTests, fencingScripts } from './fence-device.ts';

/** Gives one request to the handler of bmc.py. Mocks replace the server, because only root may use its port. */
const askRedfish = `
import http.server, runpy, ssl
from unittest.mock import Mock
http.server.ThreadingHTTPServer = ssl.SSLContext = Mock()
bmc = runpy.run_path("${fencingScripts}/redfish/bmc.py")
handler = object.__new__(bmc["Handler"])
handler.path, handler.headers = bmc["system"], {"Authorization": "Basic " + bmc["password"]}
handler.answer = lambda code, body: print(body["PowerState"])
handler.do_GET()`;

describe('redfish says "off" only if libvirt says so', () => {
  definePowerStateTests(`python3 -c '${askRedfish}'`, 'On', 'Off');
});
