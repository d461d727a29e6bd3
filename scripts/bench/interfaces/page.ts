/** Runs in Chromium: times a backup into memory, and its restore. */

import type { Item } from '../../../src/client/history/types.ts';
import { memoryStorage, openHistory } from '../../../src/client/history.ts';
import { type Times, timed } from './job.ts';

async function measure(names: readonly string[]): Promise<Times> {
  const items: Item[] = [];
  let leftBytes = 0;
  for (const name of names) {
    const data = await (await fetch(name)).bytes();
    items.push({ name, data, inPlace: name.endsWith('.db') });
    leftBytes += data.length;
  }
  const history = openHistory({ storage: memoryStorage(), key: '42'.repeat(32) });
  const backup = await timed(() => history.backup(items, { marks: [crypto.randomUUID()] }));
  const restore = await timed(async () =>
    (await history.open()).restore(async (_, pieces) => {
      for await (const piece of pieces) leftBytes -= piece.length;
    }),
  );
  if (leftBytes !== 0) throw new Error('the restore is incomplete');
  return { backup, restore };
}

Object.assign(globalThis, { measure });
