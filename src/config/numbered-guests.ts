/** The most guests of a lab (docs/reference/scale.md). */
export const MOST_GUESTS = 256;

/** The names for `guests: 3`: node1, node2 and node3. They have no leading zeros, so that a larger count keeps them. */
export const numberedGuests = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, n) => `node${n + 1}`);
