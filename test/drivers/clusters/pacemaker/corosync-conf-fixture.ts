import { getPrimaryGuest, type Guest, type Lab } from '../../../../src/config/lab.ts';
import { renderCorosyncConf } from '../../../../src/drivers/clusters/pacemaker/cluster/corosync-conf.ts';
import { containerDriver } from '../../../../src/drivers/hypervisors/container/index.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';

const lab = parseLab('{hypervisor: kvm, guests: [molly]}', 'lab.yaml');

interface CorosyncConfOptions {
  readonly name: string;
  readonly guests: readonly Pick<Guest, 'name' | 'nodeId' | 'address'>[];
  readonly cluster: Partial<Lab['cluster']>;
  readonly hasContainers?: true;
  readonly hasSecondLink?: true;
}

/** Renders corosync.conf for the given values, without the ownership marker. */
export const renderTestCorosyncConf = ({
  name,
  guests,
  cluster,
  hasContainers,
  hasSecondLink,
}: CorosyncConfOptions): string =>
  renderCorosyncConf({
    ...lab,
    name,
    guests: guests.map((guest) => ({ ...getPrimaryGuest(lab), ...guest })),
    cluster: cluster as Lab['cluster'],
    guestCapabilities: (hasContainers ? containerDriver : lab).guestCapabilities,
    networks: hasSecondLink ? [lab.network, { ...lab.network, subnet: '10.1.0.0/24' }] : lab.networks,
  }).replace(/^#.*\n/, '');
