import { afterAll, afterEach, beforeEach, describe, expect, test } from 'vitest';
import { Outbox } from '../../../../src/node/core/store/outbox.ts';
import { openRecords, type StoreWithOutbox } from '../../../../src/node/core/store/records.ts';
import { Sealer } from '../../../../src/node/core/store/sealer.ts';
import type { MemberRow, SealedRecord } from '../../../../src/node/core/store/tables.ts';
import type { Id } from '../../../../src/protocol/base/bytes.ts';
import { decodeEvidence } from '../../../../src/protocol/quorum/rollback-evidence.ts';
import { RECOVERY_CODE, slotId } from '../../../../src/protocol/registration/slot.ts';
import { openSite, postgresKind, type Site, sqliteKind } from './kinds.ts';
import { anyId, anyPlace, anyProof, anyRecord, anySigned, anyWaited, seenVote, tagOf } from './records.ts';

describe.each([sqliteKind(), postgresKind()])('on $name,', (kind) => {
  let site: Site;
  let store: StoreWithOutbox;
  let unreadable: (Id | undefined)[];
  const open = async (token = 'token') => {
    store = await openRecords(await openSite(site), tagOf(token), (slot) => unreadable.push(slot));
  };
  const reopen = async () => {
    await store.close();
    await open();
  };
  const tamper = async (sql: string, ...values: Uint8Array[]) =>
    expect(await kind.sql(site, `${sql} RETURNING *`, ...values)).not.toEqual([]);

  beforeEach(async () => {
    site = await kind.site();
    unreadable = [];
    await open();
  });
  afterEach(() => store.close());
  afterAll(() => kind.end());

  describe('an outbox', () => {
    const tell = async (text: string, tenant = 'tenant') => {
      const { slot, record } = anyRecord();
      await store.save(slot, record, undefined, { tenant, text });
    };
    const waiting = async (tenant = 'tenant') =>
      (await store.outbox.next(tenant, 10)).map(({ text }) => text);

    test('keeps notices in their order until they are taken, for each tenant and over restarts', async () => {
      await Promise.all(['a', 'b', 'c'].map((text) => tell(text)));
      await tell('x', 'other');
      await reopen();
      expect(await waiting()).toEqual(['a', 'b', 'c']);
      await store.outbox.remove('tenant', await store.outbox.next('tenant', 2));
      await reopen();
      await tell('d');
      expect([await waiting(), await waiting('other')]).toEqual([['c', 'd'], ['x']]);
      expect(store.outbox.counts('tenant')).toEqual({ waiting: 2, lost: 0 });
    });

    test('has a limit: the oldest notices go first, and count as lost', async () => {
      const tables = await openSite(await kind.site());
      const small = new Outbox(tables, await Sealer.by(tagOf('token')), 3);
      for (const text of ['a', 'b', 'c', 'd', 'e']) {
        const { write, written } = small.add({ tenant: 'tenant', text });
        await tables.write([write]);
        written();
      }
      expect((await small.next('tenant', 10)).map(({ text }) => text)).toEqual(['c', 'd', 'e']);
      expect(small.counts('tenant')).toEqual({ waiting: 3, lost: 2 });
      await tables.close();
    });

    test('gives no notice to another tenant, whatever somebody does to the rows', async () => {
      await tell('a');
      await tell('b', 'other');
      const queue = (order: string) => `(SELECT queue FROM notices ORDER BY queue ${order} LIMIT 1)`;
      await tamper(`UPDATE notices SET queue = ${queue('ASC')}, place = 10 WHERE queue = ${queue('DESC')}`);
      await reopen();
      expect((await Promise.all([waiting(), waiting('other')])).flat()).toHaveLength(1);
    });
  });

  describe('a store of records', () => {
    test('loads what was saved last, even after a restart', async () => {
      const { slot, record } = anyRecord();
      expect(await store.load(slot)).toBeUndefined();
      await store.save(slot, record);
      const full = {
        ...record,
        ...anyProof(),
        confirmation: { votes: [anySigned()], confirm: anySigned() },
        lock: [anySigned(), anySigned()],
        cancels: [{ by: anyPlace(), cancel: anySigned() }],
        registerVote: anySigned(),
        activationAck: anySigned(),
        lockStatement: anySigned(),
        grace: anyWaited(),
        erased: true,
        announcements: [{ digest: anyId(), generation: 7, waited: anyWaited() }],
        history: [
          {
            kind: 'guess' as const,
            generation: 1,
            digest: anyId(),
            attempt: 1,
            count: 3,
            firstTime: 1,
            time: 2,
          },
        ],
      };
      await store.save(slot, full);
      expect(await store.load(slot)).toEqual(full);
      await reopen();
      expect(await store.load(slot)).toEqual(full);
      expect(await store.counts()).toEqual({ slots: 1, due: 0 });
    });

    test('counts the accounts of each tenant, each once, even after a restart', async () => {
      const begin = async (tenant: string) => {
        const { slot, record } = anyRecord({ ...anyPlace(), tenant });
        await store.save(slot, record);
        const code = { ...record.place, method: RECOVERY_CODE };
        await store.save(slotId(code), { ...record, place: code });
        await store.save(slot, { ...record, ...anyProof() });
      };
      for (const tenant of ['one', 'one', 'other']) await begin(tenant);
      const counts = async () => [
        await store.accounts('one'),
        await store.accounts('other'),
        await store.accounts('nobody'),
      ];
      expect(await counts()).toEqual([2, 1, 0]);
      await begin('one');
      expect(await counts()).toEqual([3, 1, 0]);
      await reopen();
      expect(await counts()).toEqual([3, 1, 0]);
    });

    test('loses only the slot of a row that was altered, and can save that slot again', async () => {
      const [bad, good, waiting] = [anyRecord(), anyRecord(), anyRecord()];
      await store.save(bad.slot, bad.record);
      await store.save(good.slot, good.record);
      await store.save(waiting.slot, { ...waiting.record, grace: anyWaited() });
      const [first, , third] = (await kind.sql(site, 'SELECT proof, own FROM slots ORDER BY changed')) as {
        proof: Uint8Array;
        own: Uint8Array;
      }[];
      await tamper(
        'UPDATE slots SET proof = ? WHERE changed = 1',
        first!.proof.with(99, first!.proof[99]! ^ 1),
      );
      // Whoever could write here would have a waiting time be over.
      await tamper('UPDATE slots SET own = ? WHERE changed = 3', third!.own.with(-2, third!.own.at(-2)! ^ 1));
      await reopen();
      expect(await store.load(bad.slot)).toBeUndefined();
      expect(await store.load(waiting.slot)).toBeUndefined();
      expect(await store.load(good.slot)).toEqual(good.record);
      expect((await store.changesAfter(0, 10)).changes.map(({ slot }) => slot)).toEqual([
        good.slot,
        waiting.slot,
      ]);
      expect(unreadable).toEqual([bad.slot, waiting.slot, bad.slot]);
      await store.save(bad.slot, bad.record);
      await reopen();
      expect(await store.load(bad.slot)).toEqual(bad.record);
    });

    test('does not accept a row that was copied to another slot', async () => {
      const [from, to] = [anyRecord(), anyRecord()];
      await store.save(from.slot, from.record);
      await store.save(to.slot, to.record);
      await tamper(
        'UPDATE slots SET (proof, own) = (SELECT proof, own FROM slots WHERE changed = 1) WHERE changed = 2',
      );
      await reopen();
      expect(await store.load(to.slot)).toBeUndefined();
      expect(unreadable).toEqual([to.slot]);
    });

    describe('after a guess', () => {
      const { slot, record } = anyRecord();
      const guessed = { ...record, attempt: { votes: [anySigned()] } };
      const columns = async () =>
        (await kind.sql(site, 'SELECT proof, own, guesses FROM slots'))[0] as unknown as SealedRecord;
      beforeEach(async () => {
        await store.save(slot, record);
      });

      test('leaves the registration’s columns unchanged, and serves the guess in its change feed', async () => {
        const [{ proof, own }, { next }] = [await columns(), await store.changesAfter(0, 1)];
        await store.save(slot, guessed);
        await reopen();
        const voted = { ...((await store.load(slot)) ?? record), attemptVote: anySigned() };
        await store.save(slot, voted);
        await reopen();
        expect(await columns()).toEqual({ proof, own, guesses: expect.any(Uint8Array) });
        expect(await store.load(slot)).toEqual({ ...guessed, attemptVote: voted.attemptVote });
        expect((await store.changesAfter(next, 1)).changes).toEqual([
          {
            cursor: next + 1,
            slot,
            proof: { activeRegistration: record.activeRegistration, attempt: guessed.attempt },
          },
        ]);
      });

      test('does not return the guess once the record is saved without it', async () => {
        const { attempt: _, ...without } = record;
        await store.save(slot, guessed);
        await store.save(slot, without);
        await reopen();
        expect(await store.load(slot)).toEqual(without);
      });

      test('ignores a leftover `guesses` column once the rest of the row has been overwritten', async () => {
        await store.save(slot, guessed);
        const { guesses } = await columns();
        const later = { ...record, ...anyProof() };
        await store.save(slot, later);
        await tamper('UPDATE slots SET guesses = ?', guesses!);
        await reopen();
        expect(await store.load(slot)).toEqual(later);
      });

      test('opens a store of an earlier release, which has no column for guesses', async () => {
        await store.close();
        await kind.sql(site, 'ALTER TABLE slots DROP COLUMN guesses');
        await open();
        await store.save(slot, { ...((await store.load(slot)) ?? record), attempt: guessed.attempt });
        await reopen();
        expect(await store.load(slot)).toEqual(guessed);
      });
    });

    test('lists all records page by page in the order of their slots, as every other node does', async () => {
      const all = Array.from({ length: 7 }, () => anyRecord());
      const listed: Id[] = [];
      for (const { slot, record } of all.slice(1)) await store.save(slot, record);
      const { next } = await store.recordsAfter(undefined, 3);
      await store.save(all[0]!.slot, all[0]!.record);
      for (let from: Id | undefined; ;) {
        const page = await store.recordsAfter(from, 3);
        listed.push(...page.records.map(({ slot }) => slot));
        from = page.next;
        if (from === undefined) break;
      }
      expect(next).toBeDefined();
      expect(listed).toEqual(all.map(({ slot }) => slot).sort());
    });

    test('refuses a store of another version', async () => {
      await store.close();
      await kind.sql(site, kind.otherVersion);
      await expect(open()).rejects.toMatchObject({
        code: 'configuration',
        message: expect.stringMatching(/made by another release/),
      });
      await kind.sql(site, kind.thisVersion);
      await open();
    });
  });

  test("refuses the store of another node's token, whose records would count as lost", async () => {
    await store.close();
    await expect(open('another')).rejects.toMatchObject({
      code: 'configuration',
      message: expect.stringMatching(/sealed by another token/),
    });
    await open();
  });

  describe("a store's feed of changes", () => {
    test('lists each slot once, at its latest change, in pages without gaps or repetition', async () => {
      const all = Array.from({ length: 7 }, () => anyRecord());
      for (const { slot, record } of all) await store.save(slot, record);
      const [first] = all as [(typeof all)[0]];
      const changed = { ...first.record, ...anyProof() };
      await store.save(first.slot, changed);
      const seen: Id[] = [];
      let cursor = 0;
      for (;;) {
        const page = await store.changesAfter(cursor, 3);
        if (page.changes.length === 0) break;
        expect(page.changes.every((change) => change.cursor > cursor)).toBe(true);
        seen.push(...page.changes.map(({ slot }) => slot));
        cursor = page.next;
      }
      expect(seen).toEqual([...all.slice(1).map(({ slot }) => slot), first.slot]);
      expect((await store.changesAfter(cursor, 3)).head).toBe(cursor);
      const [last] = (await store.changesAfter(cursor - 1, 1)).changes;
      expect(last?.proof).toEqual({
        activeRegistration: changed.activeRegistration,
        attempt: changed.attempt,
      });
    });

    test("leaves out the member's own votes", async () => {
      const { slot, record } = anyRecord();
      await store.save(slot, record);
      const { next } = await store.changesAfter(0, 10);
      await store.save(slot, { ...record, attemptVote: anySigned() });
      expect((await store.changesAfter(next, 10)).changes).toEqual([]);
      const place = anyPlace();
      await store.save(anyRecord(place).slot, { place, registerVote: anySigned() });
      const page = await store.changesAfter(next, 10);
      expect(page.changes).toEqual([]);
      expect(page.next, 'the reader goes past what is not told').toBe(page.head);
    });

    test('continues with higher cursors after a restart', async () => {
      const [a, b] = [anyRecord(), anyRecord()];
      await store.save(a.slot, a.record);
      const { next } = await store.changesAfter(0, 1);
      await reopen();
      await store.save(b.slot, b.record);
      expect((await store.changesAfter(next, 1)).changes[0]?.slot).toBe(b.slot);
    });
  });

  describe('a store’s data about other members', () => {
    test('includes each member’s highest commit sequence number, over the whole u64 range', async () => {
      const node = anyId();
      expect(await store.seen(node)).toBe(0n);
      const high = 2n ** 63n + 5n;
      const shown = (sequence: bigint) => seenVote(node, sequence);
      const remembered = async () => (await store.memory()).map((by) => decodeEvidence(by)?.sequence);
      await store.saw([shown(7n), shown(high)]);
      await store.saw([shown(high - 1n)]);
      expect(await store.seen(node)).toBe(high);
      expect(await remembered(), 'with the statement that shows it').toEqual([high]);
      await reopen();
      expect(await store.seen(node)).toBe(high);
      await store.saw([shown(2n ** 64n - 1n)]);
      expect(await store.seen(node)).toBe(2n ** 64n - 1n);
      expect(await remembered()).toEqual([2n ** 64n - 1n]);
    });

    test('keeps its sequence numbers when rows are rolled back or forged', async () => {
      const [node, other] = [anyId(), anyId()];
      const tables = await openSite(await kind.site());
      const old: MemberRow[] = [];
      const rows = Object.assign(Object.create(tables), { members: async () => old });
      const records = await openRecords(rows, tagOf('token'), () => undefined);
      await records.saw([seenVote(node, 1n), seenVote(other, 1n)]);
      old.push(...(await tables.members()).map((row) => ({ ...row, sequence: new Uint8Array(8).fill(255) })));
      await records.saw([seenVote(node, 2n)]);
      await records.read();
      expect([await records.seen(node), await records.seen(other)]).toEqual([2n, 1n]);
      await records.close();
    });

    test('includes a feed cursor for each member, which may be moved back', async () => {
      const node = anyId();
      await store.keepCursor(node, 41);
      await store.saw([seenVote(node, 3n)]);
      await store.keepCursor(node, 0);
      expect([await store.cursor(node), await store.seen(node)]).toEqual([0, 3n]);
    });
  });

  describe("a store's list of slots with scheduled work", () => {
    test('has only the slots whose time has come, earliest first', async () => {
      const [late, soon, never] = [anyRecord(), anyRecord(), anyRecord()];
      await store.save(late.slot, late.record, 200);
      await store.save(soon.slot, soon.record, 100);
      await store.save(never.slot, never.record);
      expect(await store.due(99, 10)).toEqual([]);
      expect(await store.due(200, 10)).toEqual([soon.slot, late.slot]);
      expect(await store.due(200, 1)).toEqual([soon.slot]);
      expect(await store.nextDueMs()).toBe(100);
      await store.postpone(soon.slot, 300);
      await store.postpone(never.slot, 300);
      expect(await store.due(300, 10)).toEqual([late.slot, soon.slot]);
      await store.save(soon.slot, soon.record);
      expect(await store.due(300, 10)).toEqual([late.slot]);
      expect(await store.counts()).toEqual({ slots: 3, due: 1 });
      await reopen();
      expect(await store.due(300, 10), 'a start remembers what was saved').toEqual([late.slot]);
    });
  });

  test('closing a store flushes pending writes, and later calls are refused', async () => {
    const { slot, record } = anyRecord();
    const saved = store.save(slot, record);
    await store.close();
    await expect(saved).resolves.toBeUndefined();
    await expect(store.save(slot, record)).rejects.toMatchObject({ code: 'alarm' });
    await open();
    expect(await store.load(slot)).toEqual(record);
  });
});
