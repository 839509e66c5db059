import { expect, test } from 'vitest';
import { listLabEdits, resolveAppliedLab } from '../../src/labs/applied-lab.ts';
import type { ResolvedSession } from '../../src/labs/session.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { places } from '../../src/places/index.ts';

const desired = parseLab('hypervisor: xen\nguests: 2', 'lab.yaml');

function findHypervisorEdit(source: string, lastHypervisor?: string) {
  const session: ResolvedSession = {
    chosen: { file: 'lab.yaml', source: desired.source, lastHypervisor },
    env: {},
    places,
  };
  const applied = resolveAppliedLab(session, source, desired, {});
  return listLabEdits(applied ?? desired, desired).find(({ key }) => key === 'hypervisor');
}

test('changing the hypervisor requires a rebuild', () => {
  expect(findHypervisorEdit('hypervisor: kvm\nguests: 2')).toMatchObject({ summary: 'kvm → xen', effect: 'rebuild' });
});

test.each([
  ['that was the default', 'guests: 2', undefined],
  ['that --hypervisor selected', 'hypervisor: kvm\nguests: 2', 'xen'],
])('writing down the hypervisor %s is not an edit', (_, source, lastHypervisor) => {
  expect(findHypervisorEdit(source, lastHypervisor)).toBeUndefined();
});
