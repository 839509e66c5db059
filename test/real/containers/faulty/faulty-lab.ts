import { cpSync } from 'node:fs';
import type { SituationResult } from '../../../../src/experiment/conformance/conformance-run.ts';
import { TouchedLab } from '../../touched-lab.ts';

const yamlWith = (resources: string) => `hypervisor: container
guests: { molly: {}, frederick: {} }
setup:
  files:
    - { from: faultyd, to: /usr/local/sbin/faultyd, mode: 0755 }
    - { from: faulty, to: /usr/lib/ocf/resource.d/lab/faulty, mode: 0755 }
  run: [mkdir -p /srv/web]
cluster: { resources: ${resources} }
`;

/** Two containers with one resource of the agent `faulty`: `web`, or the promotable `db`. */
export class FaultyLab extends TouchedLab {
  readonly #resource: string;

  constructor(name: string, resource: 'web' | 'db') {
    super(name, yamlWith(resource === 'web' ? 'resources.xml' : 'promotable.xml'));
    cpSync('test/real/containers/faulty', this.directory, { recursive: true });
    this.#resource = resource;
  }

  /** From now on, the agent makes this mistake. Without one, it is right. */
  async plant(mistake = ''): Promise<void> {
    await this.sh('molly', `echo ${mistake} > /shared/mistake-${this.#resource}`);
  }

  /** Runs `lab check`. `findings` has a line for each situation that is not ok: `failed killed: …`. */
  async check(...args: readonly string[]) {
    const { exitCode, stdout, all } = await this.run('check', '--json', ...args);
    const events = stdout.split('\n').flatMap((line) => (line === '' ? [] : (JSON.parse(line) as { event: string })));
    const results = events.filter((event): event is SituationResult => event.event === 'situation');
    const findings = results.flatMap(({ verdict, situation, says }) =>
      verdict === 'ok' ? [] : `${verdict} ${situation}: ${says}`,
    );
    return { exitCode, all, results, findings };
  }
}
