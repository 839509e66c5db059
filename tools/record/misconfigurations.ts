import { readFileSync } from 'node:fs';
import {
  address,
  type LabFiles,
  buildPacemakerLab,
  renderNvpairs,
  primitive,
  web,
} from '../../test/real/containers/configurations.ts';

/** A misconfiguration that only a fault reveals, paired with the corrected lab. */
export interface Misconfiguration {
  readonly name: string;
  /** The scenarios to run, as passed to `--only`. */
  readonly only: string;
  readonly wrong: LabFiles;
  /** A pattern for each line that lab must print. Each line starts with the verdict and the scenario. */
  readonly message: readonly RegExp[];
  /** The corrected lab, which must pass without those lines. Omitted if no configuration of the software passes. */
  readonly right?: LabFiles;
}

const capacity = (frederick: number) =>
  buildPacemakerLab({
    properties: 'placement-strategy=utilization',
    nodes: Object.entries({ molly: 3, frederick })
      .map(
        ([name, cpu], n) =>
          `<node id="${n + 1}" uname="${name}">${renderNvpairs('utilization', `${name}-has`, `cpu=${cpu}`)}</node>`,
      )
      .join(''),
    resources: address({ more: renderNvpairs('utilization', 'address-needs', 'cpu=2') }),
  });

/**
 * Builds a keepalived lab with a web server.
 * @param check - the body of the check script
 * @param edit - transforms keepalived.conf
 */
const keepalived = (check: string, edit = (conf: string) => conf): LabFiles => ({
  'lab.yaml': `hypervisor: container
guests: [k1, k2]
setup:
  packages: [keepalived, haproxy]
  files:
    - { from: keepalived.conf, to: /etc/keepalived/keepalived.conf }
    - { from: haproxy.cfg, to: /etc/haproxy/haproxy.cfg }
    - { from: check.sh, to: /etc/keepalived/check.sh, mode: 0755 }
  run: [systemctl restart haproxy keepalived]
cluster: { stack: none, health: health.sh, units: [keepalived, haproxy] }`,
  'check.sh': `#!/bin/sh\n${check}\n`,
  'health.sh': readFileSync('tools/record/keepalived-health.sh', 'utf8'),
  'haproxy.cfg': readFileSync('tools/record/haproxy.cfg', 'utf8'),
  'keepalived.conf': edit(readFileSync('tools/record/keepalived.conf', 'utf8')),
});

/** Builds examples/etcd without its clients, appending `run` to its setup commands. */
function etcd(run: string): LabFiles {
  const text = (name: string) => readFileSync(`examples/etcd/${name}`, 'utf8');
  const yaml = text('lab.yaml')
    .replace(/^(name|clients): .*\n/gm, '')
    .replace(/^cluster:/m, `    - ${run}\ncluster:`);
  return { 'lab.yaml': yaml, 'etcd.conf': text('etcd.conf'), 'health.sh': text('health.sh') };
}

const twoNetworks = 'networks: { ring: { cluster: true }, lan: { cluster: false } }';
const lanAddress = address({ parameters: 'ip=192.168.78.100 cidr_netmask=24 nic=eth1' });
const ping = primitive('ping', 'class="ocf" provider="pacemaker" type="ping"', {
  parameters: 'host_list=192.168.78.1 attempts=1',
});
const needsPing = `<rsc_location id="connected" rsc="address"><rule id="no-ping" score="-INFINITY" boolean-op="or">
  <expression id="no-ping-1" attribute="pingd" operation="not_defined"/>
  <expression id="no-ping-2" attribute="pingd" operation="lt" value="1" type="number"/>
</rule></rsc_location>`;

const allowed = (node: string) => `<rsc_location id="on-${node}" rsc="address" node="${node}" score="0"/>`;
const optIn = (constraints: string) =>
  buildPacemakerLab({ properties: 'symmetric-cluster=false', resources: address(), constraints });
const noPython = { run: 'mv /usr/bin/python3 /usr/bin/python3.away', resources: address() };
const initScript = (stopOption: string): LabFiles => ({
  ...buildPacemakerLab({
    resources: primitive('web', 'class="lsb" type="old-web"'),
    files: { 'old-web': '/etc/init.d/old-web' },
  }),
  'old-web': `#!/bin/sh
daemon() { start-stop-daemon --pidfile /run/old-web.pid "$@"; }
case $1 in
  start) daemon --start --oknodo --background --make-pidfile --startas /usr/bin/python3 -- -m http.server 80 ;;
  stop) daemon --stop ${stopOption} --retry 10 --remove-pidfile ;;
  status) daemon --status ;;
esac
`,
});
const withSettings = (run: string) =>
  buildPacemakerLab({
    resources: web(),
    unit: 'EnvironmentFile=/etc/default/web',
    constraints: '<rsc_location id="at-first" rsc="web" node="molly" score="1"/>',
    run,
  });
const correctCheck = 'systemctl is-active --quiet haproxy';
/** k1 preempts the virtual IP, and its priority is higher by 3. */
const withWeight = (weight: number) =>
  keepalived(correctCheck, (conf) =>
    conf.replace('nopreempt', '').replace('interval 1', `interval 1\nweight ${weight}`),
  );

const redis = (addressRole: string) =>
  buildPacemakerLab({
    packages: ['pcs', 'redis-server'],
    run: 'systemctl disable --now redis-server; sed -i -e /^bind/d -e /^protected-mode/s/yes/no/ /etc/redis/redis.conf',
    resources: `${address()}<clone id="redis-clone">
      ${renderNvpairs('meta_attributes', 'roles', 'promotable=true notify=true')}
      ${primitive('redis', 'class="ocf" provider="heartbeat" type="redis"', {
        parameters: 'config=/etc/redis/redis.conf',
        monitor: 'interval="3s" role="Promoted"',
        operations: '<op id="of-replica" name="monitor" interval="4s" role="Unpromoted"/>',
      })}</clone>`,
    constraints: `<rsc_colocation id="near" rsc="address" ${addressRole} with-rsc="redis-clone"
      with-rsc-role="Promoted" score="INFINITY"/>`,
  });

export const misconfigurations: readonly Misconfiguration[] = [
  {
    name: 'enabled-unit',
    only: 'power',
    wrong: buildPacemakerLab({ resources: web(), run: 'systemctl enable web' }),
    message: [/^failed power: .*at boot.*the unit is enabled at boot; to disable it, run: systemctl disable web/],
    right: buildPacemakerLab({ resources: web() }),
  },
  {
    name: 'on-fail-block',
    only: 'risks,crash,repeated-crash',
    wrong: buildPacemakerLab({ resources: web({ monitor: 'interval="3s" on-fail="block"' }) }),
    message: [/^warning risks: predicted: .*on-fail=block/, /^failed crash: .*on-fail=block/],
    right: buildPacemakerLab({ resources: web({ meta: 'migration-threshold=2 failure-timeout=10min' }) }),
  },
  {
    name: 'capacity',
    only: 'standby',
    wrong: capacity(1),
    message: [/^failed standby: .*address needs cpu=2 .*frederick has cpu=1/],
    right: capacity(2),
  },
  {
    name: 'shutdown-lock',
    only: 'stop-cluster',
    wrong: buildPacemakerLab({ properties: 'shutdown-lock=true', resources: address() }),
    message: [/^failed stop-cluster: .*cause shutdown-lock is true/],
    right: buildPacemakerLab({ resources: address() }),
  },
  {
    name: 'opt-in',
    only: 'power',
    wrong: optIn(allowed('molly')),
    message: [/^failed power: .*cause symmetric-cluster is false/],
    right: optIn(allowed('molly') + allowed('frederick')),
  },
  {
    name: 'network-unwatched',
    only: 'unplug',
    wrong: buildPacemakerLab({ resources: lanAddress, yaml: twoNetworks }),
    message: [/^failed unplug: .*address is still running on/],
    right: buildPacemakerLab({
      resources: `${lanAddress}<clone id="pings">${ping}</clone>`,
      constraints: needsPing,
      yaml: twoNetworks,
    }),
  },
  {
    name: 'no-python',
    only: 'partition',
    wrong: buildPacemakerLab({ ...noPython, properties: 'stonith-enabled=false' }),
    message: [/^failed partition: .*address is running on molly and frederick at the same time/],
    right: buildPacemakerLab(noPython),
  },
  {
    name: 'init-script',
    only: 'stop-twice,crash',
    wrong: initScript(''),
    message: [/^failed stop-twice: .*stop returned 1/, /^failed crash: .*stop failed/],
    right: initScript('--oknodo'),
  },
  {
    name: 'file-on-one',
    only: 'standby',
    wrong: withSettings('test $(uname -n) = frederick || touch /etc/default/web'),
    message: [
      /^failed standby: .*frederick logged: web.service: Failed to load environment files/,
      /frederick lacks \/etc\/default\/web/,
    ],
    right: withSettings('touch /etc/default/web'),
  },
  {
    name: 'check-never-fails',
    only: 'unit-stops',
    wrong: keepalived(`${correctCheck} && echo 0 || echo 1`),
    message: [/^failed unit-stops: .*haproxy is unreachable at 192.168.77.100:80/],
    right: keepalived(correctCheck),
  },
  {
    name: 'weak-weight',
    only: 'unit-stops',
    wrong: withWeight(2),
    message: [/^failed unit-stops: .*haproxy is unreachable.*the haproxy unit is stopped on k1/],
    right: withWeight(4),
  },
  {
    name: 'address-on-replica',
    only: 'move',
    wrong: redis('rsc-role="Promoted"'),
    message: [
      /^failed move: .*address is running on \w+, but redis-clone is promoted on /,
      /^failed move: .*fix .*rsc-role.* near \(\S+ verified\)/,
    ],
    right: redis(''),
  },
  {
    name: 'vrrp',
    only: 'partition',
    wrong: keepalived(correctCheck),
    message: [/^warning partition: .*at the same time/],
  },
  {
    name: 'off-at-boot',
    only: 'power',
    wrong: etcd('systemctl disable etcd'),
    message: [/^failed power: .*the unit etcd is not running on e\d and is not enabled at boot/],
    right: etcd('systemctl enable etcd'),
  },
];
