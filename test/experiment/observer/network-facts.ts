import type { GuestNetworkFacts, ServiceEndpoint } from '../../../src/experiment/observer/endpoints.ts';
import type { ListeningSocket } from '../../../src/experiment/observer/sockets.ts';

export const buildSocket = (overrides: Partial<ListeningSocket> = {}): ListeningSocket => ({
  protocol: 'tcp',
  address: '0.0.0.0',
  port: 80,
  program: 'httpd',
  units: ['httpd.service'],
  ...overrides,
});

export const httpdEndpoint: ServiceEndpoint = {
  resources: ['web', 'ip'],
  server: 'httpd',
  programs: ['httpd'],
  address: '10.0.0.9',
  protocol: 'tcp',
  ports: [80],
};

const sshd = buildSocket({ port: 22, program: 'sshd', units: ['ssh.service'] });

/** Builds the facts for the guests a and b. Each also runs sshd. */
export const buildGuestFacts = (...guests: readonly Partial<GuestNetworkFacts>[]): readonly GuestNetworkFacts[] =>
  guests.map(({ sockets = [], ...facts }, n) => ({
    guest: 'ab'.charAt(n),
    active: [],
    addresses: [],
    wrappers: [],
    sockets: [sshd, ...sockets],
    ...facts,
  }));
