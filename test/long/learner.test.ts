import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { Status } from '../../src/api/status.ts';
import { TouchedLab } from '../real/touched-lab.ts';

/*
 * A learner makes a cluster by hand, as "Clusters from Scratch" does. After each lesson,
 * `lab status` must say what corosync and Pacemaker say, and `lab up` must succeed without any question.
 */

interface Lesson {
  readonly does: string;
  /** Scripts by the guest that runs them, in this order. `all` is each guest. */
  readonly scripts: readonly (readonly [string, string])[];
  /** The nodes that are online afterwards. */
  readonly online: readonly string[];
  /** The fence devices that run afterwards. */
  readonly devices?: readonly string[];
}

const two = ['anna', 'berta'];
const three = [...two, 'clara'];
const fenced = { online: two, devices: ['xvm'] };
const hosts = `pcmk_host_list=${three.join(',')} pcmk_delay_max=10`;
const address = 'ocf:heartbeat:IPaddr2';
const statusPage = 'statusurl=http://127.0.0.1/server-status';
/** In an emulated guest, pcsd may need more than 60 s for a request. `pcs cluster setup` has no option for this. */
const patientPcs = `sed -i 's/^default_request_timeout = 60/&0/' /usr/lib/python3/dist-packages/pcs/settings.py`;

const pcsBasics: readonly Lesson[] = [
  { does: 'destroys the clusters of Debian', scripts: [['all', 'pcs cluster destroy']], online: [] },
  {
    does: 'authorises the nodes',
    scripts: [
      ['all', patientPcs],
      ['all', 'systemctl start pcsd && echo hacluster:secret | chpasswd'],
      ['anna', 'pcs host auth anna berta -u hacluster -p secret'],
    ],
    online: [],
  },
  { does: 'sets up the cluster', scripts: [['anna', 'pcs cluster setup mine anna berta']], online: [] },
  { does: 'starts it', scripts: [['anna', 'pcs cluster start --all --wait=600']], online: two },
  { does: 'adds a fence device', scripts: [['anna', `pcs stonith create xvm fence_xvm ${hosts}`]], ...fenced },
  { does: 'adds an address', scripts: [['anna', `pcs resource create ip ${address} ip=192.168.77.100`]], ...fenced },
  {
    does: 'adds a web server',
    scripts: [
      ['all', 'systemctl disable --now apache2'],
      ['anna', `pcs resource create web ocf:heartbeat:apache ${statusPage} && pcs resource group add site ip web`],
      ['anna', 'crm_resource --wait && wget -O /dev/null http://192.168.77.100'],
    ],
    ...fenced,
  },
];

const pcsNodes: readonly Lesson[] = [
  {
    does: 'adds a node',
    scripts: [['anna', 'pcs host auth clara -u hacluster -p secret && pcs cluster node add clara --start --wait=600']],
    ...fenced,
    online: three,
  },
  { does: 'removes a node', scripts: [['anna', 'pcs cluster node remove clara']], ...fenced },
];

const drbd = `resource data { device /dev/drbd0; disk /dev/vdb; \
meta-disk internal; net { protocol C; allow-two-primaries yes; }
on anna { address 192.168.77.11:7789; } on berta { address 192.168.77.12:7789; } }`;

const pcsStorage: readonly Lesson[] = [
  {
    does: 'mirrors a disk with DRBD',
    scripts: [
      ['all', `echo '${drbd}' > /etc/drbd.d/data.res && drbdadm create-md data && drbdadm up data`],
      ['anna', 'drbdadm wait-connect data && drbdadm new-current-uuid --clear-bitmap data'],
      [
        'anna',
        'drbdadm primary data && mkfs.gfs2 -O -p lock_dlm -j 2 -t mine:data /dev/drbd0 && drbdadm secondary data',
      ],
      ['all', 'drbdadm down data'],
      ['anna', 'pcs resource create data ocf:linbit:drbd drbd_resource=data promotable promoted-max=2 notify=true'],
    ],
    ...fenced,
  },
  {
    does: 'mounts a GFS2 on both nodes',
    scripts: [
      ['all', 'systemctl disable --now dlm'],
      ['anna', 'pcs resource create dlm ocf:pacemaker:controld clone && crm_resource --wait'],
      ['anna', 'pcs resource create files Filesystem device=/dev/drbd0 directory=/mnt fstype=gfs2 clone --disabled'],
      [
        'anna',
        'pcs constraint order dlm-clone then files-clone && pcs constraint order promote data-clone then files-clone',
      ],
      ['anna', 'pcs resource enable files-clone --wait=600 && echo shared > /mnt/word'],
      ['berta', 'grep shared /mnt/word'],
    ],
    ...fenced,
  },
];

const pcsEnd: Lesson = {
  does: 'destroys the cluster',
  scripts: [['anna', 'pcs cluster destroy --all']],
  online: [],
};

const crm = (line: string) => [['anna', `crm configure ${line}`]] as const;

/**
 * Sends the configuration of anna to other guests.
 * Debian's `crm cluster join` fails, because it expects the files of csync2 elsewhere.
 */
const send = (...guests: readonly string[]) =>
  [
    ...guests.map((to) => `scp /etc/corosync/corosync.conf /etc/corosync/authkey ${to}:/etc/corosync`),
    'crm corosync reload',
  ].join(' && ');

const crmshLessons: readonly Lesson[] = [
  {
    does: 'stops the clusters of Debian',
    scripts: [
      ['all', 'systemctl stop pacemaker corosync && rm -f /etc/corosync/corosync.conf /var/lib/pacemaker/cib/*'],
    ],
    online: [],
  },
  { does: 'sets up the cluster', scripts: [['anna', 'crm cluster init --yes --name mine']], online: ['anna'] },
  {
    does: 'lets a node join',
    scripts: [
      ['anna', `crm corosync add-node 192.168.77.12 berta && ${send('berta')}`],
      ['berta', 'crm cluster start'],
    ],
    online: two,
  },
  {
    does: 'adds a fence device',
    scripts: [...crm(`primitive xvm stonith:fence_xvm params ${hosts}`), ...crm('property stonith-enabled=true')],
    ...fenced,
  },
  { does: 'adds an address', scripts: crm(`primitive ip ${address} params ip=192.168.77.100`), ...fenced },
  {
    does: 'adds a web server',
    scripts: [
      ['all', 'systemctl disable --now apache2'],
      ...crm(`primitive web ocf:heartbeat:apache params ${statusPage}`),
      ...crm('group site ip web'),
      ['anna', 'crm_resource --wait && wget -O /dev/null http://192.168.77.100'],
    ],
    ...fenced,
  },
  {
    does: 'adds a node',
    scripts: [
      ['anna', `crm corosync add-node 192.168.77.13 clara && ${send('berta', 'clara')}`],
      ['clara', 'crm cluster start'],
    ],
    ...fenced,
    online: three,
  },
  {
    does: 'removes a node',
    scripts: [
      ['clara', 'crm cluster stop'],
      // `crm corosync del-node` refuses the transport knet.
      ['anna', String.raw`perl -0 -i -pe 's/node \{[^}]*clara[^}]*\}//' /etc/corosync/corosync.conf`],
      ['anna', `crm corosync set quorum.two_node 1 && ${send('berta')}`],
      ['anna', 'crm node delete clara'],
    ],
    ...fenced,
  },
];

// crmsh has no command for this.
const crmshEnd: Lesson = {
  does: 'destroys the cluster',
  scripts: [['all', 'systemctl disable --now pacemaker corosync && rm -f /etc/corosync/corosync.conf']],
  online: [],
};

const web = 'pacemaker, pacemaker-cli-utils, resource-agents, apache2, wget';
const containers = 'hypervisor: container\nguests: { anna: {}, berta: {}, clara: {} }';
// In 512 MiB, pcsd leaves too little memory for corosync, and the kernel kills corosync.
const machine = '{ memory: 1G, disks: { data: 100M } }';
const machines = `hypervisor: kvm\ndisks: {}\nguests: { anna: ${machine}, berta: ${machine} }`;

const walks = [
  { name: 'pcs', yaml: containers, guests: three, packages: 'pcs', lessons: [...pcsBasics, ...pcsNodes], end: pcsEnd },
  { name: 'crmsh', yaml: containers, guests: three, packages: 'crmsh, csync2', lessons: crmshLessons, end: crmshEnd },
  {
    name: 'pcs-machines',
    yaml: machines,
    guests: two,
    packages: 'pcs, drbd-utils, dlm-controld, gfs2-utils, psmisc',
    lessons: [...pcsBasics, ...pcsStorage],
    end: pcsEnd,
  },
];

describe.each(walks)('a learner with $name', ({ name, yaml, guests, packages, lessons, end }) => {
  const lab = new TouchedLab(name, `${yaml}\ncluster: { stack: none }\nsetup: { packages: [${packages}, ${web}] }\n`);
  beforeAll(() => lab.must('up'));
  afterAll(() => lab.must('destroy', '--yes'));

  /** What Pacemaker on anna says, without lab's code. */
  async function truth() {
    const text = await lab.sh('anna', 'crm_mon -1 || true');
    return {
      online: /Online: \[ (.*) \]/.exec(text)?.[1]?.split(' ') ?? [],
      devices: [...text.matchAll(/\* (\S+)\s+\(stonith:\S+\s+Started/g)].map(([, id]) => id),
    };
  }

  async function learn({ scripts, online, devices = [] }: Lesson): Promise<void> {
    for (const [where, script] of scripts)
      for (const guest of where === 'all' ? guests : [where]) await lab.sh(guest, script);
    await vi.waitFor(async () => expect(await truth()).toEqual({ online, devices }), {
      timeout: 300_000,
      interval: 500,
    });

    const status = JSON.parse(await lab.must('status', '--json')) as Status;

    expect(status.guests.filter(({ node }) => node === 'online').map((guest) => guest.name)).toEqual(online);
    expect(Object.keys(status.fencing ?? {})).toEqual(devices);
    expect(status.quorate ?? false).toBe(online.length > 0);
    await lab.must('up');
    expect(await truth()).toEqual({ online, devices });
  }

  test('begins with guests that are no cluster, although Debian starts Pacemaker in each', async () => {
    const status = await lab.must('status');

    expect(status).toMatch(/anna .* none/);
    expect(status).not.toContain('quorate');
  });

  test.for(lessons)('$does, and lab tells the truth', learn);

  test('has a guest fenced, and the doctor finds nothing', async () => {
    await lab.must('fence-test', '--real', 'berta', '--yes');
    await lab.must('wait');

    expect(await lab.must('doctor')).toContain('all layers work');
  });

  test('destroys the cluster, and lab tells the truth', () => learn(end));
});
