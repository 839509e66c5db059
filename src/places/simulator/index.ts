export { SimulatedHosts } from './hosts.ts';
export { getSeedOptions, openSimulatedHosts } from './open.ts';
export { readXenCapabilities, type SeedOptions, seedSimulatedHost } from './seed.ts';
