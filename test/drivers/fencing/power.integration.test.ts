import { describe } from 'vitest';
import { definePowerStateTests, fencingScriptsPath } from './fence-device.ts';

/** Passes one request to the bmc.py handler. The server is mocked because its port is privileged. */
const redfishQueryScript = `
import http.server, runpy, ssl
from unittest.mock import Mock
http.server.ThreadingHTTPServer = ssl.SSLContext = Mock()
bmc = runpy.run_path("${fencingScriptsPath}/redfish/bmc.py")
handler = object.__new__(bmc["Handler"])
handler.path, handler.headers = bmc["system"], {"Authorization": "Basic " + bmc["password"]}
handler.respond = lambda code, body: print(body["PowerState"])
handler.do_GET()`;

describe('redfish reports "off" only if libvirt does', () => {
  definePowerStateTests(`python3 -c '${redfishQueryScript}'`, 'On', 'Off');
});
