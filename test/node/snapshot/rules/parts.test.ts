/** What a member writes into its part of a snapshot, and what a spare makes of the parts. */
import { describe, expect, test, vi } from 'vitest';
import { SnapshotCipher } from '../../../../src/hsm/pkcs11/shares/snapshot-cipher.ts';
import { RESTORE_SLOTS } from '../../../../src/node/core/counters/token-limits.ts';
import { SnapshotImporter } from '../../../../src/node/core/fleet-snapshots/importer.ts';
import { SnapshotWriter } from '../../../../src/node/core/fleet-snapshots/writer.ts';
import { NO_ID } from '../../../../src/protocol/base/bytes.ts';
import { HoldfastError } from '../../../../src/protocol/base/errors.ts';
import {
  firstPartDigest,
  nextPartDigest,
  type PageItem,
  type SnapshotPart,
  verifySnapshot,
} from '../../../../src/protocol/codec/fleet-snapshot.ts';
import { NEW_COUNTERS } from '../../../../src/protocol/quorum/counters.ts';
import { registrationOf } from '../../../../src/protocol/quorum/proofs.ts';
import { dropShares } from '../../../../src/protocol/registration/registration.ts';
import { PASSCODE } from '../../../../src/protocol/registration/slot.ts';
import { decodeMessage } from '../../../../src/protocol/statements/message.ts';
import { type LoneMember, memberOf } from './member.ts';
import {
  FLEET,
  headOf,
  locked,
  record,
  restoreBy,
  signedBy,
  slotOf,
  type TokenName,
  tokenOf,
  verify,
} from './sites.ts';

type Part = SnapshotPart & { readonly pages: readonly string[] };

const OLD: TokenName[] = ['a0', 'b0'];
const SPARES = (['a0', 'b0', 'c0'] as const).map((name) => tokenOf(name).spare!);
const STATEMENTS = SPARES.map(({ signed }) => signed);
const [first, second] = [await record(1, OLD), await record(2, OLD)];
const forTwo = await record(1, OLD, { dealtTo: OLD });
const forOne = await record(1, OLD, { dealtTo: ['a0'] });
const forOthers = await record(1, OLD, { dealtTo: ['a1', 'b1', 'c1'] });
const withoutShares = dropShares(registrationOf(first.activeRegistration, FLEET), FLEET).bytes;
const deletion = await record(1, OLD, { isDeletion: true });

async function partOf({ parts, driver }: LoneMember): Promise<Part> {
  const writer = new SnapshotWriter(parts, driver);
  const key = await writer.begin(STATEMENTS);
  const pages: string[] = [];
  for (;;) {
    const { page, signed } = await writer.next(pages.reduce(nextPartDigest, firstPartDigest(key)));
    if (signed) return { key, signed, pages };
    pages.push(page!);
  }
}

/** As a node that lies could write it. */
function partWith(name: TokenName, ...content: PageItem[][]): Part {
  const { cipher, key } = SnapshotCipher.create(SPARES);
  const pages = content.map((items, index) => cipher.encrypt(index, items));
  const ends = { first: firstPartDigest(key), last: pages.reduce(nextPartDigest, firstPartDigest(key)) };
  const counts = { pages: pages.length, records: 1, incomplete: 0, unrestorable: 0 };
  return { key, pages, signed: signedBy(name, 'node/snapshot', { time: 7n, ...ends, ...counts }) };
}

const statementOf = (part: Part) => verifySnapshot(FLEET, [part, partWith('c0')], verify).parts[0];

async function spareFor(...given: Part[]) {
  const restored = restoreBy(['a1', 'b1'], 2, verifySnapshot(FLEET, given, verify).digest);
  const member = await memberOf('a1', { restored });
  const importer = new SnapshotImporter(member.parts, member.driver);
  const send = async (some = given): Promise<void> => {
    await importer.begin(given);
    for (const { key, pages } of some)
      for (const [index, page] of pages.entries())
        await importer.add({ first: firstPartDigest(key), index, page });
  };
  return { ...member, given, importer, send, run: () => send().then(() => importer.end()) };
}

describe('a node that writes its part of a snapshot', () => {
  test.each([
    [first, 0, 0],
    [forTwo, 1, 0],
    [forOne, 1, 1],
    [forOthers, 1, 1],
    [{ activeRegistration: { ...first.activeRegistration, registration: withoutShares } }, 1, 1],
    [deletion, 0, 0],
    [locked(first), 0, 0],
  ])('counts the records that spares cannot decrypt (%#)', async (proof, incomplete, unrestorable) => {
    const member = await memberOf('a0');
    await member.hold(proof);
    const part = await partOf(member);
    expect(decodeMessage('node/snapshot', part.signed.bytes)).toMatchObject({
      time: 1_800_000_000n,
      pages: 1,
      records: 1,
      incomplete,
      unrestorable,
    });
  });

  test('counts a slot by its newer record if the slot changes during the snapshot', async () => {
    const member = await memberOf('a0');
    await member.hold(forOne);
    vi.spyOn(member.counters, 'unlisted').mockImplementationOnce(() =>
      member.hold(second).then(() => undefined),
    );
    expect(statementOf(await partOf(member))).toMatchObject({ pages: 2, incomplete: 0 });
  });

  test('refuses without the spares of a quorum, or if it stops voting before the end', async () => {
    const { parts, driver } = await memberOf('a0');
    const writer = new SnapshotWriter(parts, driver);
    await expect(writer.next(NO_ID)).rejects.toMatchObject({ code: 'superseded' });
    for (const some of [undefined, STATEMENTS.slice(2)])
      await expect(writer.begin(some)).rejects.toMatchObject({ code: 'not-allowed' });
    const digest = firstPartDigest(await writer.begin(STATEMENTS.slice(1)));
    const { page } = await writer.next(digest);
    await expect(writer.next(digest)).rejects.toMatchObject({ code: 'superseded' });
    driver.membership = 'none';
    await expect(writer.next(nextPartDigest(digest, page!))).rejects.toMatchObject({ code: 'no-quorum' });
    await expect(writer.begin(STATEMENTS)).rejects.toMatchObject({ code: 'no-quorum' });
  });

  test('counts a lost record, identifies its slot once somebody has requested it, and fetches it from a peer if it can', async () => {
    const member = await memberOf('a0');
    await member.hold(second);
    await member.loseStore();
    expect(statementOf(await partOf(member))).toMatchObject({ records: 0, lost: 1, unnamed: 1 });
    await member.driver.show(slotOf());
    expect(statementOf(await partOf(member))).toMatchObject({
      records: 0,
      lost: 1,
      unnamed: 0,
      incomplete: 0,
    });
    member.peers.push(second);
    const spare = await spareFor(await partOf(member), partWith('b0'));
    await spare.run();
    expect([statementOf(spare.given[0]!)?.lost, await spare.holds(second)]).toEqual([0, true]);
  });

  test('identifies the slot of a lost record correctly, even if its database briefly hides another record', async () => {
    const member = await memberOf('a0');
    const other = await record(1, OLD, { user: 'bob' });
    await member.hold(first);
    await member.loseStore();
    await member.hold(other);
    const named = [headOf(other).slot];
    Object.assign(member.parts, { slotIndex: { newestFirst: () => named } });
    const { missing } = member.driver;
    const search = missing.search.bind(missing);
    vi.spyOn(missing, 'search').mockImplementationOnce((...given) => {
      vi.spyOn(member.parts.store, 'load').mockResolvedValueOnce(undefined);
      return search(...given);
    });
    expect(statementOf(await partOf(member))).toMatchObject({ lost: 1, unnamed: 1 });
    named.push(slotOf(PASSCODE, 'never counted'), slotOf());
    expect(statementOf(await partOf(member))).toMatchObject({ lost: 1, unnamed: 0 });
  });

  test('includes the wrong guesses of every slot whose record is lost, and the importing spare counts them', async () => {
    const slots = Array.from({ length: 33 }, (_, i) => slotOf(PASSCODE, `user ${i}`));
    const given: Part[] = [];
    for (const name of OLD) {
      const member = await memberOf(name);
      for (const slot of slots) {
        await member.counters.commit(slot, { ...NEW_COUNTERS, voted: 2, active: 2, tried: 9, cleared: 5 });
        await member.driver.note(slot);
      }
      const hold = vi.spyOn(member.driver.locks, 'hold');
      given.push(await partOf(member));
      expect(hold).toHaveBeenCalledWith([slots[0]], expect.anything());
    }
    expect(statementOf(given[0]!)).toMatchObject({ lost: 33, pages: 3 });
    const spare = await spareFor(...given);
    const hold = vi.spyOn(spare.driver.locks, 'hold');
    await spare.run();
    expect(hold).toHaveBeenCalledWith([slots[0]], expect.anything());
    for (const slot of slots) expect(await spare.counters.read(slot)).toMatchObject({ active: 2, tried: 4 });
  });
});

describe('a token that imports a snapshot', () => {
  const whole = [partWith('a0', [first], [{}, second]), partWith('b0', [second, first])];

  test('takes the latest record from all parts, once, and syncs its counters before it marks the import as done', async () => {
    const { run, holds, importer, parts, driver, entry } = await spareFor(...whole);
    parts.syncToken.mockImplementation(() => driver.restore.isPending);
    await run();
    expect([await holds(second), driver.restore.takenSeconds]).toEqual([true, 7]);
    expect(parts.syncToken).toHaveReturnedWith(true);
    expect(parts.logEvent.mock.calls).toEqual([
      ['restored', { entry: 2, snapshot: entry.restored?.snapshot }],
    ]);
    await expect(importer.begin(whole)).rejects.toThrow('used the approval');
  });

  test('refuses pages that are out of order, and does not finish once the restore is no longer approved', async () => {
    const { importer, send, entry } = await spareFor(...whole);
    const secondPage = { first: firstPartDigest(whole[0]!.key), index: 1, page: whole[0]!.pages[1]! };
    for (const some of [undefined, whole.slice(1)]) {
      if (some) await send(some);
      await expect(importer.add(secondPage)).rejects.toMatchObject({ code: 'superseded' });
      await expect(importer.end()).rejects.toThrow('not imported the whole');
    }
    await send();
    for (entry.restored of [restoreBy(['a1']), undefined]) {
      await expect(importer.end()).rejects.toThrow('approves no restore');
      await expect(importer.begin(whole)).rejects.toThrow('approves no restore');
    }
  });

  test.each([true, false])(
    'does not finish if its own database has lost a record (slot id known: %s)',
    async (isNamed) => {
      const { importer, send, loseStore, driver } = await spareFor(...whole);
      await send();
      await loseStore();
      if (isNamed) await driver.show(slotOf());
      await expect(importer.end()).rejects.toMatchObject({
        code: 'store-unavailable',
        evidence: { lost: 1 },
      });
    },
  );

  test('records the latest vote of each node, but no forged one', async () => {
    const { votes } = (await record(2, ['c1', 'b1'])).activeRegistration;
    const forged = { activeRegistration: { ...first.activeRegistration, votes } };
    const { send, run, driver } = await spareFor(partWith('a0', [forged], [first], [forged]), partWith('b0'));
    // The second import finds the record stored.
    await send();
    await run();
    const { sequence } = tokenOf('a0');
    expect(driver.restore.snapshotVotes).toEqual([sequence, sequence, 0n]);
  });

  test('skips a forged record, but fails if its own database cannot save one', async () => {
    const forged = {
      activeRegistration: { ...second.activeRegistration, votes: first.activeRegistration.votes },
    };
    const { run, holds, parts } = await spareFor(partWith('a0', [forged]), partWith('b0', [first]));
    vi.spyOn(parts.store, 'save').mockRejectedValueOnce(new HoldfastError('overloaded', 'the disk is full'));
    await expect(run()).rejects.toThrow('the disk is full');
    await run();
    expect(await holds(first)).toBe(true);
    expect(parts.logEvent).toHaveBeenCalledWith(
      'proof-refused',
      expect.objectContaining({ code: 'not-certified' }),
    );
  });

  test.each([
    [[locked(first)], 10],
    [[second, locked(first)], 0],
  ])(
    'applies a lock’s guess count only if the lock is of the active generation (%#)',
    async (proofs, tried) => {
      const { run, counters } = await spareFor(partWith('a0', ...proofs.map((one) => [one])), partWith('b0'));
      await run();
      expect(await counters.read(slotOf())).toMatchObject({ tried });
    },
  );

  const lost = (generation: number, wrongGuesses = 0, slot = slotOf()) => ({
    lost: { slot, generation, wrongGuesses },
  });

  test.each<[string, PageItem[], PageItem[], number, number]>([
    ['the lower of two generations', [lost(3, 1)], [lost(900, 0)], 3, 1],
    ['the lower of two counts', [lost(3, 1)], [lost(3, 9)], 3, 1],
    ['only the first generation from one node', [lost(900, 9), lost(900, 9)], [], 1, 0],
    ['the count where a part has the record', [lost(2, 9), second], [lost(2, 9)], 2, 9],
    ['nothing where a part has a later record', [lost(1, 9), second], [lost(1, 9)], 2, 0],
  ])('sets the counters of a slot whose record was lost to %s', async (_, ofA, ofB, active, tried) => {
    const { run, counters } = await spareFor(partWith('a0', ofA), partWith('b0', ofB));
    await run();
    expect(await counters.read(slotOf())).toMatchObject({ active, tried });
  });

  test('ignores counters that a snapshot part gives for a reserved internal slot', async () => {
    const { run, counters } = await spareFor(
      ...OLD.map((name) => partWith(name, [lost(2, 9, RESTORE_SLOTS.clock)])),
    );
    await run();
    expect(await counters.read(RESTORE_SLOTS.clock)).toEqual(NEW_COUNTERS);
  });
});
