import { once } from 'node:events';
import { forwardPort } from '../../api/forward.ts';
import { assertGoesOn } from '../../context/session.ts';
import { labCommand, type LabFlags } from '../options.ts';
import { sessionFor } from '../session.ts';

export const command = labCommand(`
Listens on 127.0.0.1 until Ctrl-C. The host makes each connection, so the port
follows a floating address from guest to guest. TCP only.

Examples:
  lab forward 8080 192.168.77.100:80  a floating address
  lab forward 2222 molly:22           a guest`)
  .argument('<port>', 'the port on this machine; 0 takes a free one')
  .argument('<address:port>', 'an address in the lab or a guest, and its port')
  .action(async (port: string, target: string, options: LabFlags) => {
    const session = sessionFor(options);
    const forward = await forwardPort(session, port, target);
    await session.interruptibly(async () => {
      process.stdout.write(`127.0.0.1:${forward.port} leads to ${forward.to}; Ctrl-C ends this\n`);
      if (session.signal) await once(session.signal, 'abort');
      await forward.close();
      assertGoesOn(session);
    });
  });
