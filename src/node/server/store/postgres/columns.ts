/** Turns a batch of writes into the parameters of `WRITE` (schema.ts): one array for each column. */

import { toHex, utf8 } from '#protocol/base';
import type { Write } from '../../../core/store/tables.ts';

type Kind<K extends Write['kind']> = Extract<Write, { kind: K }>;

export function columnsOf(writes: readonly Write[]): readonly unknown[] {
  const ofKind = <K extends Write['kind']>(kind: K) =>
    writes.filter((write): write is Kind<K> => write.kind === kind);
  const slots = latest(ofKind('slot'), ({ name }) => name);
  // Ascending, so that the highest sequence of each node stays.
  const seen = latest(
    ofKind('saw').toSorted((a, b) => Buffer.compare(a.sequence, b.sequence)),
    ({ node }) => node,
  );
  const cursors = latest(ofKind('cursor'), ({ node }) => node);
  // Sort in ascending order, so that the later of two notices for one ring buffer position wins.
  const notices = latest(
    ofKind('notice').toSorted((a, b) => a.number - b.number),
    ({ queue, place }) => utf8(`${place} ${toHex(queue)}`),
  );
  return [
    slots.map(({ name }) => name),
    slots.map(({ proof }) => proof),
    slots.map(({ own }) => own),
    slots.map(({ changed }) => changed),
    slots.map(({ due }) => due),
    seen.map(({ node }) => node),
    seen.map(({ sequence }) => sequence),
    seen.map(({ signed }) => signed),
    cursors.map(({ node }) => node),
    cursors.map(({ cursor }) => cursor),
    ofKind('bundle').at(-1)?.bundle ?? null,
    ofKind('mark').at(-1)?.mark ?? null,
    notices.map(({ queue }) => queue),
    notices.map(({ place }) => place),
    notices.map(({ number }) => number),
    notices.map(({ notice }) => notice),
    slots.map(({ guesses }) => guesses ?? null),
  ];
}

/** One statement can write a row only once, so keep only the last write to each row. */
function latest<T>(writes: readonly T[], rowOf: (write: T) => Uint8Array): readonly T[] {
  return [...new Map(writes.map((write) => [toHex(rowOf(write)), write])).values()];
}
