import { parseLab } from '../../src/labs/parse-lab.ts';
import { createTestWorld, lab, createRunningLab } from './world.ts';

/* The fixture for libvirt and fence_virtd tests: a KVM host with an existing bridge. */

export const kvmLab = parseLab(`${lab.source}\nhypervisor: kvm\nnetwork: {bridge: br0}\n`, 'the KVM lab of the tests');

export const createKvmWorld = (desired = kvmLab) => createTestWorld(desired);

export const createRunningKvmLab = () => createRunningLab(kvmLab);
