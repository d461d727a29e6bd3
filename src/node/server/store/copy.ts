/**
 * Copies a store from one database to another, with its cursors, so that peers can resume reading its feed.
 * Rows stay sealed, so this needs no token.
 *
 * The mark that binds the store to its token is copied last. A copy without it is unfinished: the next call
 * resumes it, and a node that starts from it heals first, because it would vouch for others out of ignorance.
 */

import { equalBytes, fail } from '#protocol/base';
import type { Tables, Write } from '../../core/store/tables.ts';

const SLOTS_AT_ONCE = 500;
const NOTICES_AT_ONCE = 5_000;

/**
 * Copies the store. If the copy is already complete it does nothing, so that an interrupted move can finish.
 * @returns the number of slots
 * @throws `configuration` if there is nothing to copy, or the destination holds another store
 */
export async function copyStore(from: Tables, to: Tables): Promise<number> {
  const mark = await from.mark();
  const there = await to.mark();
  if (mark === undefined)
    return fail(
      'configuration',
      there ? 'nothing is left to move: the store was already moved' : 'there is no store to move',
    );
  if (there !== undefined) {
    const isCopy =
      equalBytes(there, mark) &&
      (await to.latest()) === (await from.latest()) &&
      (await to.count()) === (await from.count());
    return isCopy
      ? to.count()
      : fail('configuration', 'another store is there already: remove it first, if it is not the newer one');
  }
  await to.keepHealing(true);
  let after = 0;
  for (;;) {
    const rows = await from.changes(after, SLOTS_AT_ONCE);
    const last = rows.at(-1);
    if (last === undefined) break;
    await to.write(rows.map((row) => ({ kind: 'slot', ...row })));
    after = last.changed;
  }
  await copyNotices(from, to);
  const bundle = await from.bundle();
  const others = (await from.members()).flatMap(({ node, sequence, signed, cursor }): readonly Write[] => [
    ...(signed === null ? [] : [{ kind: 'saw', node, sequence, signed } as const]),
    { kind: 'cursor', node, cursor },
  ]);
  await to.write([
    ...others,
    ...(bundle === undefined ? [] : [{ kind: 'bundle', bundle } as const]),
    { kind: 'mark', mark },
  ]);
  await to.keepHealing(await from.isHealing());
  return to.count();
}

async function copyNotices(from: Tables, to: Tables): Promise<void> {
  for (const { queue } of await from.rings()) {
    let after = 0;
    for (;;) {
      const rows = await from.notices(queue, after, NOTICES_AT_ONCE);
      const last = rows.at(-1);
      if (last === undefined) break;
      await to.write(rows.map((row) => ({ kind: 'notice', queue, ...row })));
      after = last.number;
    }
  }
}
