import { expect, test } from 'vitest';
import { filterLabToNodes } from '../../../../src/config/nodes.ts';
import { renderCorosyncConf } from '../../../../src/drivers/clusters/pacemaker/cluster/corosync-conf.ts';
import { checkVotequorumSettings } from '../../../../src/drivers/clusters/pacemaker/cluster/votequorum.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { findVotequorumError, parseCorosyncConf } from '../../../../src/places/simulator/corosync.ts';

const both = 'auto_tie_breaker: true, last_man_standing: true';

test.for([
  ['3', both, 'refused'],
  ['1', both, 'refused'],
  ['5', `${both}, wait_for_all: false`, 'refused'],
  ['{a: {}, b: {}, c: {}, client: {cluster: false}}', both, 'refused'],
  ['3', 'auto_tie_breaker: true', 'ignored'],
  ['3', `${both}, wait_for_all: true`, 'accepted'],
  ['2', both, 'accepted'],
  ['4', `${both}, wait_for_all: false`, 'accepted'],
  ['{a: {}, b: {}, client: {cluster: false}}', both, 'accepted'],
] as const)('guests: %s with {%s} is %s by lab and by the simulated corosync', ([guests, settings, verdict]) => {
  const lab = filterLabToNodes(parseLab(`guests: ${guests}\ncluster: {${settings}}`, 'lab.yaml'));
  const conf = renderCorosyncConf(lab);

  if (verdict === 'refused') expect(() => checkVotequorumSettings(lab)).toThrow(/^lab.yaml:2:11: .*wait_for_all/);
  else expect(checkVotequorumSettings(lab)).toEqual(verdict === 'ignored' ? [expect.stringMatching('no effect')] : []);
  expect(findVotequorumError(conf) !== undefined).toBe(verdict === 'refused');
  expect(parseCorosyncConf(conf).autoTieBreaker).toBe(verdict === 'accepted');
});

test.each(['two_node', 'last_man_standing', 'auto_tie_breaker'])(
  'the simulated corosync refuses %s with a quorum device',
  (key) => {
    expect(findVotequorumError(`quorum {\n${key}: 1\ndevice {\nmodel: net\n}\n}`)).toContain(key);
  },
);
