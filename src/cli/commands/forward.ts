import { once } from 'node:events';
import { forwardPort } from '../../api/forward.ts';
import { assertNotInterrupted } from '../../labs/session.ts';
import { createLabCliCommand, type CommonCliOptions } from '../options.ts';
import { createTerminalSession } from '../session.ts';

export const command = createLabCliCommand(`
Listens on 127.0.0.1 until you press Ctrl-C. Connections are relayed through the
host, so forwarding to a virtual IP keeps working after a failover. Only TCP is supported.

Examples:
  lab forward 8080 192.168.77.100:80  # forward to a virtual IP
  lab forward 2222 molly:22           # forward to a guest`)
  .argument('<port>', 'local port, or 0 for any free port')
  .argument('<address:port>', 'destination, as ADDRESS:PORT or GUEST:PORT')
  .action(async (port: string, target: string, options: CommonCliOptions) => {
    const session = createTerminalSession(options);
    const forward = await forwardPort(session, port, target);
    await session.runInterruptibly(async () => {
      process.stdout.write(`Forwarding 127.0.0.1:${forward.port} to ${forward.to}; press Ctrl-C to stop\n`);
      if (session.signal) await once(session.signal, 'abort');
      await forward.close();
      assertNotInterrupted(session);
    });
  });
