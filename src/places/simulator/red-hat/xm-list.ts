import type { RunningDomain } from '../state.ts';
import type { SimulatedWorld } from '../world.ts';
import { getDom0MemoryMiB } from './ballooning.ts';
import { listXendDomains } from './domains.ts';

function formatStateFlags({ state, stopping }: RunningDomain): string {
  if (stopping !== undefined) return '---s--';
  return state === 'paused' ? '--p---' : '-b----';
}

interface Row {
  readonly name: string;
  readonly id: number;
  readonly memory: number;
  readonly vcpus: number;
  readonly stateFlags: string;
  readonly time: number;
}

const dom0Row = { name: 'Domain-0', id: 0, vcpus: 2, stateFlags: 'r-----', time: 536.9 };

function toRow(name: string, running: RunningDomain): Row {
  const { maxMemoryKiB, vcpus } = running.domain;
  return { name, id: running.id, memory: maxMemoryKiB / 1024, vcpus, stateFlags: formatStateFlags(running), time: 31 };
}

/** Renders `xm list` as in Xen 3.0.3 (RHEL 5.1). Returns undefined if a requested domain does not exist. */
export function renderXmList(world: SimulatedWorld, filters: readonly string[]): string | undefined {
  const rows = [
    { ...dom0Row, memory: getDom0MemoryMiB(world) },
    ...listXendDomains(world).map(({ name, running }) => toRow(name, running)),
  ];
  const found =
    filters.length === 0 ? rows : rows.filter(({ name, id }) => filters.includes(name) || filters.includes(String(id)));
  if (found.length < filters.length) return undefined;
  const lines = found.map(
    ({ name, id, memory, vcpus, stateFlags: state, time }) =>
      `${name.padEnd(40)} ${String(id).padStart(3)} ${String(memory).padStart(8)} ` +
      `${String(vcpus).padStart(5)} ${state} ${time.toFixed(1).padStart(7)}\n`,
  );
  return `Name                                      ID Mem(MiB) VCPUs State   Time(s)\n${lines.join('')}`;
}

/** Renders the part of `xm list --long` that lab reads, as a xend S-expression. */
function renderDomainSexp(name: string, uuid: string, { id, xm }: RunningDomain): string {
  const nics = (xm?.nics ?? []).map(
    ({ mac, bridge }) =>
      `    (device\n        (vif\n            (bridge ${bridge})\n            (mac ${mac})\n        )\n    )\n`,
  );
  const disks = (xm?.disks ?? []).map(
    ({ uname }) => `    (device\n        (tap\n            (uname ${uname})\n        )\n    )\n`,
  );
  return `(domain\n    (domid ${id})\n    (uuid ${uuid})\n    (name ${name})\n${[...nics, ...disks].join('')})\n`;
}

export function renderXmListLong(world: SimulatedWorld): string {
  const dom0Sexp = '(domain\n    (domid 0)\n    (uuid 00000000-0000-0000-0000-000000000000)\n    (name Domain-0)\n)\n';
  return [
    dom0Sexp,
    ...listXendDomains(world).map(({ name, uuid, running }) => renderDomainSexp(name, uuid, running)),
  ].join('\n');
}
