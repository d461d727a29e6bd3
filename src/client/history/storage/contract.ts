/** The test that every storage must pass. It needs no test framework, so it also runs on a phone. */
import { equalBytes, fail, systemRandom, toHex } from '#protocol/base';
import { mapConcurrently } from '../concurrency.ts';
import { PACK_BYTES } from '../format/pack.ts';
import type { HistoryStorage } from './storage.ts';

const PREFIX = 'contract/';

function expectThat(holds: boolean, rule: string): void {
  if (!holds) fail('storage-unfaithful', `the storage breaks its contract: ${rule}`);
}

/**
 * Tests an adapter against its real storage. It writes below `contract/`, and deletes what it wrote. It cannot
 * test what happens in a power cut, or whether `put` repeats requests.
 * @param storage the adapter to test, connected to its real storage
 * @param objects how many to list: more than fit on a page of the storage's listing
 * @throws `storage-unfaithful`, which names the broken rule; errors of the adapter
 * @example
 * await testStorage(memoryStorage());
 */
export async function testStorage(storage: HistoryStorage, objects = 1010): Promise<void> {
  const stem = `${PREFIX}${toHex(systemRandom(48))}`;
  const large = `${stem}.large`;
  const empty = Array.from({ length: objects }, (_, number) => `${stem}-${number}`);
  const listed = async (prefix = PREFIX): Promise<string[]> =>
    (await storage.list(prefix, {}))
      .filter(({ name }) => name.startsWith(stem))
      .map(({ name, bytes }) => `${name} ${bytes}`);
  try {
    await testContent(storage, large);
    await mapConcurrently(empty, (name) => storage.put(name, new Uint8Array(), {}));
    // Put one object twice, because two devices may write the same marker.
    for (const name of empty.slice(0, 1)) await storage.put(name, new Uint8Array(), {});
    const written = [`${large} ${PACK_BYTES}`, ...empty.map((name) => `${name} 0`)];
    expectThat(
      String((await listed()).sort()) === String(written.sort()),
      'list gives each object once, with its whole name and its size',
    );
    expectThat((await listed('contracts/')).length === 0, 'list gives nothing of another prefix');
  } finally {
    await mapConcurrently([large, ...empty], (name) => storage.delete(name, {}));
  }
  expectThat((await listed()).length === 0, 'list gives nothing that was deleted');
  const gone = await storage.get(large, { offset: 0, length: 1 }, {});
  expectThat(gone === undefined, 'get gives undefined for a missing object');
  await storage.delete(large, {}).catch(() => expectThat(false, 'delete accepts a missing object'));
}

async function testContent(storage: HistoryStorage, name: string): Promise<void> {
  const content = new Uint8Array(PACK_BYTES).map((_, at) => at % 251);
  // Pass a view into a larger buffer, as packs are.
  const given = new Uint8Array(PACK_BYTES + 2).subarray(1, -1);
  given.set(content);
  await storage.put(name, given, {});
  if (storage.copies) given.fill(0);
  const ranges = [
    { offset: 0, length: PACK_BYTES },
    { offset: 70_001, length: 1 },
    { offset: PACK_BYTES - 5, length: 100 },
    { offset: PACK_BYTES + 5, length: 100 },
  ];
  for (const { offset, length } of ranges) {
    const got = await storage.get(name, { offset, length }, {});
    expectThat(
      got !== undefined && equalBytes(got, content.subarray(offset, offset + length)),
      `get gives what put was given, of ${length} bytes from offset ${offset} as many as there are`,
    );
    if (storage.copies) got?.fill(0);
  }
}
