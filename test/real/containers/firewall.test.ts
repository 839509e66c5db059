import { execa } from 'execa';
import { beforeAll, expect, test } from 'vitest';
import { scopeLabToHost } from '../../../src/config/lab.ts';
import { probeHostFirewall } from '../../../src/drivers/checks/firewall-checks.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { quoteArgv } from '../../../src/model/quote.ts';
import { assertReadOnlyCommand } from '../../../src/hosts/read-only.ts';
import type { HostReader } from '../../../src/model/host.ts';
import { installPackages } from '../oci.ts';

/* The firewall probe that runs before anything is built. A new network namespace acts as the host. */

beforeAll(() => installPackages('nftables', 'iptables'));

const lab = scopeLabToHost(parseLab('guests: [molly, frederick]', 'lab.yaml'));

/** Creates a host whose firewall these commands set up. Reads must not change its rules or interfaces. */
const createFirewalledHost = (firewall: string) =>
  ({
    async read(argv) {
      assertReadOnlyCommand(argv);
      const state = '$(nft -s list ruleset; ip link)';
      const probe = `code=0\n${quoteArgv(argv)} || code=$?`;
      const script = [firewall, `before=${state}`, probe, `[ "$before" = "${state}" ]`, 'echo $code'].join('\n');
      const { stdout } = await execa('unshare', ['--net', 'sh', '-ec', script]);
      expect(stdout, 'the probe must be conclusive').toMatch(/^[03]$/);
      return { argv, code: Number(stdout), stdout: '', stderr: '' };
    },
  }) as HostReader;

const nft = (rules: string, policy = 'drop') =>
  `nft 'table inet filter { chain input { type filter hook input priority 0; policy ${policy}; ${rules}; }; }'`;
const baseRules = 'iif lo accept; ct state established,related accept; tcp dport 22 accept';

test.each([
  nft(baseRules),
  nft('udp dport 1229 drop', 'accept'),
  nft(`${baseRules}; iifname xenbr0 udp dport 1229 accept`),
  'iptables -P INPUT DROP; iptables -A INPUT -m conntrack --ctstate ESTABLISHED -j ACCEPT',
  'iptables -N mine; iptables -A mine -p udp -j REJECT; iptables -A INPUT -j mine',
  `${nft(baseRules)}; iptables -A FORWARD -m conntrack --ctstate ESTABLISHED -j ACCEPT`,
])('detects a firewall that drops fence requests: %s', async (firewall) => {
  expect(await probeHostFirewall(createFirewalledHost(firewall), lab)).toBe('blocked');
});

test.each([
  'true',
  nft(`${baseRules}; udp dport 1229 accept`),
  nft(`${baseRules}; ip saddr 192.168.77.0/24 accept`),
  'iptables -P FORWARD DROP; iptables -P OUTPUT DROP',
  // The fix that lab suggests.
  'iptables -P INPUT DROP; iptables -I INPUT -i lab-c0a84d00 -p udp --dport 1229 -j ACCEPT',
])('accepts a firewall that allows fence requests: %s', async (firewall) => {
  expect(await probeHostFirewall(createFirewalledHost(firewall), lab)).toBe('open');
});
