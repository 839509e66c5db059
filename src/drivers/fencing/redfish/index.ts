import { createEmulatedDeviceDriver, getDeviceLoginOptions } from '../emulated-device.ts';
import bmc from './bmc.py';
import serve from './serve.sh';

/** Emulates the HTTPS-based management controller found in newer servers. */
export const redfishDriver = createEmulatedDeviceDriver({
  name: 'redfish',
  message: 'one BMC per guest, via fence_redfish',
  // `otherDistros` lists the program, then its Fedora, openSUSE and Arch Linux packages ('' if unavailable).
  packages: ['python3', 'openssl'],
  agent: 'fence_redfish',
  // ssl_insecure is required because the device, like most BMCs, has a self-signed certificate.
  options: (lab) => ({ ...getDeviceLoginOptions(lab), ssl_insecure: true, systems_uri: '/redfish/v1/Systems/1' }),
  scripts: { serve, 'bmc.py': bmc },
});
