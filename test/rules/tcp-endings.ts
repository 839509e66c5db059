import { readFileSync } from 'node:fs';

/** The text of tcp-peer.pl, which describes the deeds. */
export const tcpPeer = readFileSync(new URL('tcp-peer.pl', import.meta.url), 'utf8');

/** Each way in which a connection ends: the deeds of the side that ends it, and those of the other side. */
const ways = {
  'closes after its data': ['send close', 'drain'],
  'ends its direction, and reads on': ['greet shut drain', 'drain send close'],
  'ends its direction at once': ['shut drain', 'drain send close'],
  'is killed': ['send die', 'drain'],
  'resets a quiet connection': ['hear reset', 'greet drain'],
  'resets right after its data': ['hear greet reset', 'greet drain'],
  'closes with unread data': ['unread close', 'greet drain'],
  'resets after it has ended its direction': ['shut hear reset', 'drain greet insist'],
  'has closed, and the other one sends on': ['close', 'drain insist'],
} as const;

/** Each ending twice: once the client causes it, and once the server. A row has a title and the deeds of both. */
export const endings = Object.entries(ways).flatMap(([way, [own, other]]) => [
  [`the client ${way}`, own, other] as const,
  [`the server ${way}`, other, own] as const,
]);
