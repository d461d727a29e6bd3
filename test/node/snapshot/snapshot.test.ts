/** Invariants 1 and 2 of docs/spec/restore.md, and the drill. The tests build on each other. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { SnapshotCipher } from '../../../src/hsm/pkcs11/shares/snapshot-cipher.ts';
import { openToken } from '../../../src/hsm/pkcs11/token.ts';
import { SnapshotAges } from '../../../src/node/server/fleet-snapshots/ages.ts';
import { scanSnapshot } from '../../../src/operator/fleet-snapshots/file.ts';
import { fastVerify } from '../../../src/platform/openssl/verify.ts';
import { HoldfastError } from '../../../src/protocol/base/errors.ts';
import { drillShareOf } from '../../../src/protocol/codec/drill.ts';
import {
  firstPartDigest,
  nextPartDigest,
  verifySnapshot,
} from '../../../src/protocol/codec/fleet-snapshot.ts';
import { decodeText } from '../../../src/protocol/codec/json.ts';
import { signedStatement } from '../../../src/protocol/codec/values.ts';
import { Person } from '../person.ts';
import { SITES, SparedFleet } from './spared-fleet.ts';

let fleet: SparedFleet;
let ada: Person;
beforeAll(async () => {
  fleet = await SparedFleet.make();
  ada = await Person.of(fleet.first, 'ada');
  await ada.deposit('271828', new Uint8Array(32).fill(7));
});
afterAll(() => fleet?.first.close());

test('no snapshot file is written without spares, or with too few nodes', async () => {
  await expect(fleet.take()).rejects.toThrow('needs the spares of 2 sites');
  fleet.announceSpares();
  await expect(fleet.take([0])).rejects.toThrow('needs the records of 2 nodes');
  expect(existsSync(fleet.file)).toBe(false);
});

test.each(SITES)(
  'a snapshot and its test decryption (drill) report a spare as lacking a share until site %i has copied it',
  async (site) => {
    await fleet.take();
    const before = await fleet.drill(`spare-${site}`);
    expect(before).toMatchObject({ opened: 0, lacking: 1 });
    expect(before).not.toHaveProperty('receipt');
    fleet.copying.add(site);
    for (const other of SITES)
      await expect
        .poll(async () => (await fleet.first.store(other).load(ada.slot))?.copies?.length)
        .toBe(site + 1);
    const { isRestorable, warnings } = await fleet.take();
    expect([isRestorable, warnings.length]).toEqual([site >= 1, 2 - site]);
    expect(await fleet.drill(`spare-${site}`)).toMatchObject({ site: `node-${site}`, opened: 1, lacking: 0 });
  },
);

test('a snapshot part cannot be decrypted even by the token of the node that wrote it', async () => {
  const { parts } = await fleet.take();
  const opening = SnapshotCipher.open(
    parts[0]!.key,
    fleet.first.idOf(0),
    ({ sealed, context, copy }, element) => fleet.first.token(0).evaluate(sealed, context, element, copy),
  );
  await expect(opening).rejects.toMatchObject({ code: 'share-refused' });
});

test('two parts from the same node do not count as a snapshot', async () => {
  const [part] = (await scanSnapshot(fleet.file)).parts;
  expect(() => verifySnapshot(fleet.first.fleet, [part!, part!], fastVerify())).toThrow('2 different nodes');
});

test("a spare does not accept a share as a snapshot's key, or a snapshot's key as a share", async () => {
  const { first } = fleet;
  const node = first.idOf(0);
  const share = drillShareOf(first.fleet, node, (await first.core(0).member.proofOf(ada.slot))!)!;
  const { from, to, wrapped } = share.copies[0]!;
  const shareAsKey = { from, wrapped: share.wrapped, recipients: [{ node, incarnation: 1, to, wrapped }] };
  const { key } = (await scanSnapshot(fleet.file)).parts[0]!;
  const spare = await openToken({ ...first.config('spare-0'), workers: 1 });
  onTestFinished(() => spare.close());
  const open = (given: typeof key, binding = {}): Promise<SnapshotCipher> =>
    SnapshotCipher.open(given, node, ({ sealed, context, copy }, element) =>
      spare.evaluate(sealed, context, element, { ...copy!, ...binding }),
    );
  const asInGuess = { digest: share.digest };
  await open(key);
  await open(shareAsKey, asInGuess);
  await expect(open(shareAsKey)).rejects.toMatchObject({ code: 'share-refused' });
  await expect(open(key, asInGuess)).rejects.toMatchObject({ code: 'share-refused' });
});

test('any change or truncation of a snapshot part is detected without a spare', async () => {
  const text = readFileSync(fleet.file, 'utf8');
  const places = fc.integer({ min: text.indexOf('"parts"'), max: text.length - 2 });
  await fc.assert(
    fc.property(places, fc.boolean(), async (at, isCut) => {
      const rest = isCut ? '' : (text[at] === 'A' ? 'Q' : 'A') + text.slice(at + 1);
      writeFileSync(fleet.file, text.slice(0, at) + rest);
      await expect(scanSnapshot(fleet.file)).rejects.toBeInstanceOf(HoldfastError);
    }),
  );
});

const loadAges = (): SnapshotAges =>
  new SnapshotAges({
    fleet: fleet.first.fleet,
    verify: fastVerify(),
    spares: fleet.spares,
    names: new Map(),
    dataDir: fleet.first.state.folder,
  });

test("a core whose store hides a record reports that, and only other nodes' snapshot parts can supply the record", async () => {
  const hiding = vi
    .spyOn(fleet.first.store(1), 'changesAfter')
    .mockResolvedValue({ changes: [], next: 0, head: 0 });
  const warnings = ['records that node-1 has lost: 1'];
  expect(await fleet.take([0, 1])).toMatchObject({ isRestorable: false, lostRecords: 1, warnings });
  expect(await fleet.drill('spare-0')).toMatchObject({ opened: 1, lacking: 1 });
  const { parts, ...taken } = await fleet.take();
  expect(taken).toMatchObject({ isRestorable: true, lostRecords: 0, warnings });
  const repeated = [parts[0]!, parts[0]!, parts[1]!];
  expect(verifySnapshot(fleet.first.fleet, repeated, fastVerify()).lostRecords).toBe(1);
  loadAges().noteSnapshot(parts.slice(0, 2));
  expect(loadAges().sites).toMatchObject(SITES.map(() => ({ isPartial: true })));
  hiding.mockRestore();
});

test('of two concurrent snapshots, the earlier one fails', async () => {
  const node = fleet.node(0);
  const keys = [await node.call('beginSnapshot', {}), await node.call('beginSnapshot', {})];
  const [earlier, later] = keys.map((key) => node.call('snapshotPage', { digest: firstPartDigest(key) }));
  await expect(earlier).rejects.toMatchObject({ code: 'superseded' });
  expect(await later).toHaveProperty('page');
});

test("a spare's drill is dated by the snapshot that it decrypted, and counts only with the spare's own signature", async () => {
  const { first } = fleet;
  const old = await fleet.take();
  const receipt = decodeText(signedStatement, (await fleet.drill('spare-0')).receipt!, 'the receipt');
  first.laterMs += 86_400_000;
  const newest = await fleet.take();
  for (const { parts } of [newest, old]) loadAges().noteSnapshot(parts);
  expect(loadAges().sites[0]).not.toHaveProperty('isPartial');
  loadAges().noteDrill(receipt);
  expect(loadAges().sites).toMatchObject(
    [old.takenMs, 0, 0].map((drilledMs) => ({ snapshotMs: newest.takenMs, drilledMs })),
  );
  const signature = await first.token(0).sign(receipt.bytes);
  expect(() => loadAges().noteDrill({ ...receipt, signature })).toThrow('does not verify');
});

test('a core that stops voting neither signs nor begins a snapshot part', async () => {
  const [core, { call }] = [fleet.first.core(0), fleet.node(0)];
  const digest = firstPartDigest(await call('beginSnapshot', {}));
  const { page } = await call('snapshotPage', { digest });
  await core.stop();
  await core.start(true);
  await expect(call('snapshotPage', { digest: nextPartDigest(digest, page!) })).rejects.toThrow(
    'does not vote',
  );
  await expect(call('beginSnapshot', {})).rejects.toThrow('does not vote');
});
