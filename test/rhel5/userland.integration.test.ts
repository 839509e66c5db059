import { execa } from 'execa';
import { expect, test } from 'vitest';
import { allowedScripts } from '../../src/places/simulator/red-hat/allow-list.ts';
import { quoteArgv } from '../../src/model/quote.ts';
import { rejectedCommands } from './rejected-commands.ts';
import { useRhel5Userland } from './userland.ts';

const { host, takeRejections } = useRhel5Userland();

test.each(rejectedCommands.map(quoteArgv))(
  'a script that ignores the failure of `%s` is still caught',
  async (line) => {
    const outcome = await host.run(['sh', '-c', `${line} 2> /dev/null || echo failed`]);

    expect(outcome).toMatchObject({ code: 0, stdout: 'failed\n' });
    expect(takeRejections()).toHaveLength(1);
  },
);

test.each(allowedScripts.filter((path) => path.endsWith('.pl')))(
  '%s uses only the syntax of Perl 5.8',
  async (path) => {
    const code = 'print Perl::MinimumVersion->new(shift)->minimum_version->numify';

    const { stdout } = await execa('perl', ['-MPerl::MinimumVersion', '-e', code, `src/${path}`]);

    expect(Number(stdout)).toBeLessThanOrEqual(5.008008);
  },
);
