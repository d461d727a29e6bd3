/**
 * Tests what an operator publishes and what it never countersigns, after any interruption and whatever the log
 * shows.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { isRepair } from '../../src/operator/publish/cosigners-needed.ts';
import { publish, publishRestore, refresh } from '../../src/operator/publish/publish.ts';
import type { Id } from '../../src/protocol/base/bytes.ts';
import { DAY_MS } from '../../src/protocol/base/durations.ts';
import { HoldfastError } from '../../src/protocol/base/errors.ts';
import { parseBundle } from '../../src/protocol/trust/bundle.ts';
import { parseSignedEntry } from '../../src/protocol/trust/signed-entry.ts';
import { requireTrusted } from '../../src/protocol/trust/verdict.ts';
import { verifyBundle } from '../../src/protocol/trust/verify.ts';
import { noteKey } from '../protocol/tlog/keys.ts';
import { goodFleet, World } from '../protocol/trust/world.ts';
import { Interrupted, planned, TestOperator } from './in-process-context.ts';

let at: TestOperator;
beforeEach(() => {
  at = new TestOperator();
});
afterEach(() => at.remove());

/** As a client that registers checks it. */
const trusted = (bundle = at.state.bundle!) =>
  requireTrusted(verifyBundle(bundle, at.world.options({ nowMs: at.nowMs })));
const fleetOf = (index: number) => at.fleets[index]!.id as Id;

describe('under a root with a threshold of cosigners', () => {
  const registers = () => verifyBundle(at.state.bundle!, at.world.options({ nowMs: at.nowMs })).trusted;
  const setCosigners = (count: number) => {
    at.cosigners = [at.world.witness, ...at.world.cosigners.slice(0, count)];
  };
  beforeEach(async () => {
    at.world.rotate({ cosignerMajority: true });
    setCosigners(2);
    await publish(at.context);
    setCosigners(1);
  });

  test('an ordinary entry reaches no node before a majority has cosigned it', async () => {
    const before = at.state.bundle;
    for (const command of [() => publish(at.context, { renew: true }), () => refresh(at.context)])
      await expect(command()).rejects.toMatchObject({ code: 'unreachable', evidence: { wanted: 2 } });
    expect(new Set(at.served.values())).toEqual(new Set([before]));
    setCosigners(2);
    expect(await refresh(at.context)).toMatchObject({ sequence: 2, warnings: [] });
    expect(registers()).toBe(true);
  });

  test('a readmission is published and refreshed with one cosigner, but new registrations wait for a majority', async () => {
    const readmit = at.fleets[0]!.nodes.map(({ id }) => id as Id);
    for (const command of [() => publish(at.context, { readmit }), () => refresh(at.context)]) {
      const { sequence, serving, warnings } = await command();
      expect([sequence, serving.length, registers()]).toEqual([2, 3, false]);
      expect(warnings.join()).toContain('registering needs a majority');
    }
    // The next entry repeats the readmission, and so repairs nothing.
    await expect(publish(at.context, { renew: true })).rejects.toMatchObject({ code: 'unreachable' });
  });

  test.each([publish, publishRestore])(
    'an entry that repairs the fleet is published ahead of one that still waits for a majority of cosigners: %o',
    async (command) => {
      await expect(publish(at.context, { renew: true })).rejects.toMatchObject({ code: 'unreachable' });
      const published = await command(at.context, { readmit: at.fleets[0]!.nodes.map(({ id }) => id as Id) });
      expect([published.sequence, published.serving.length]).toEqual([3, 3]);
    },
  );

  test('a readmission that is interrupted and run again is published once', async () => {
    const readmit = at.fleets[0]!.nodes.map(({ id }) => id as Id);
    setCosigners(0);
    await expect(publish(at.context, { readmit })).rejects.toMatchObject({ code: 'unreachable' });
    setCosigners(1);
    await expect(publish(at.context, { readmit })).rejects.toThrow(/readmission 2 .*Nodes that have it/);
    expect(at.world.leaves).toHaveLength(2);
    for (const bundle of at.served.values()) expect(parseBundle(bundle).entry).toBe(at.world.leaves[1]!.text);
  });

  test('isRepair is true only for the first entry that lists a replaced token or a restore', () => {
    const { entry } = trusted();
    const fleet = entry.fleets[0]!;
    const withTokens = (count: number) =>
      ({
        ...entry,
        fleets: [{ ...fleet, successions: [{ node: fleet.nodes[0]!.id, tokens: Array(count).fill({}) }] }],
      }) as unknown as typeof entry;
    const restored = {
      ...entry,
      fleets: [{ ...fleet, restored: { entry: 2, snapshot: entry.digest, tokens: [] } }],
    };
    expect([isRepair(restored, entry), isRepair(restored, restored)]).toEqual([true, false]);
    const [withSpare, replaced] = [withTokens(1), withTokens(2)];
    expect([isRepair(withSpare, entry), isRepair(replaced, withSpare), isRepair(replaced, replaced)]).toEqual(
      [false, true, false],
    );
  });
});

describe('publish', () => {
  test('puts an entry into the log, and gives every node a bundle that clients accept', async () => {
    const published = await publish(at.context);
    expect(published).toMatchObject({
      sequence: 1,
      size: 1,
      admitted: true,
      serving: ['node-1', 'node-2', 'node-3'],
      unreachable: [],
    });
    expect(trusted().fleet.fleet.id).toBe(fleetOf(0));
    expect(new Set(at.served.values())).toEqual(new Set([at.state.bundle]));
    expect(at.state.candidate).toBeUndefined();
  });

  test('makes no entry if nothing is new, and distributes fresh cosignatures', async () => {
    await publish(at.context);
    at.nowMs += 5 * DAY_MS;
    expect(await publish(at.context)).toMatchObject({ sequence: 1, size: 1, admitted: false });
    expect(trusted().bundle.digest).toBe(
      verifyBundle([...at.served.values()][0]!, at.world.options({ nowMs: at.nowMs })).bundle!.digest,
    );
  });

  test('renews an entry on request, and when less than half of its validity is left', async () => {
    await publish(at.context);
    expect(await publish(at.context, { renew: true })).toMatchObject({ sequence: 2, admitted: true });
    at.nowMs += 100 * DAY_MS;
    expect(await publish(at.context)).toMatchObject({ sequence: 3, admitted: true });
    expect(trusted().entry.previous).toBe(at.world.leaves[1]!.entry.digest);
  });

  test('adds a fleet beside the previous one, and never drops one that is not retired', async () => {
    await publish(at.context);
    at.fleets = [planned(3, 101)];
    await expect(publish(at.context)).rejects.toMatchObject({
      code: 'configuration',
      evidence: { fleet: planned().id },
    });
    at.fleets = [planned(), planned(3, 101)];
    await publish(at.context);
    expect(trusted().entry.fleets.map(({ state }) => state)).toEqual(['active', 'active']);
  });

  test('distributes new accounts among fleets by weight, in a field that older clients may ignore', async () => {
    at.fleets = [planned(), planned(3, 101)];
    await publish(at.context);
    at.fleets = [{ ...planned(), weight: 0 }, planned(3, 101)];
    expect(await publish(at.context)).toMatchObject({ sequence: 2, admitted: true });
    expect(trusted().entry).toMatchObject({ fleets: [{ weight: 0 }, {}], ignorable: ['fleets.weight'] });
  });

  test('retires a fleet in the only permitted order, and keeps the date', async () => {
    at.fleets = [planned(), planned(3, 101)];
    await publish(at.context);
    const states = () => trusted().entry.fleets.map(({ state }) => state);
    at.nowMs += DAY_MS;
    await publish(at.context, { change: { fleet: fleetOf(0), to: 'retiring' } });
    const retired = trusted().entry.fleets[0]!;
    expect([states(), retired.since]).toEqual([['retiring', 'active'], at.nowMs]);
    expect(trusted().fleet.fleet.id).toBe(fleetOf(1));
    at.nowMs += DAY_MS;
    expect(await publish(at.context, { change: { fleet: fleetOf(0), to: 'retiring' } })).toMatchObject({
      admitted: false,
    });
    // The nodes of the retired fleet are gone, and need not sign.
    for (const { url } of at.fleets[0]!.nodes) at.unreachable.add(url);
    await publish(at.context, { change: { fleet: fleetOf(0), to: 'retired' } });
    expect(states()).toEqual(['retired', 'active']);
    await expect(
      publish(at.context, { change: { fleet: fleetOf(0), to: 'retiring' } }),
    ).rejects.toMatchObject({ code: 'configuration' });
  });

  test('needs every node: it names an unreachable one, and does not ask the others again', async () => {
    const [, second] = at.fleets[0]!.nodes;
    at.unreachable.add(second!.url);
    await expect(publish(at.context)).rejects.toMatchObject({
      code: 'unreachable',
      message: expect.stringContaining('node-2'),
    });
    expect(at.world.leaves).toEqual([]);
    at.unreachable.clear();
    await publish(at.context);
    expect([...at.signatures.values()]).toEqual([1, 1, 1]);
  });

  test('leaves out a lost node while it is unavailable, and includes it again when it is back', async () => {
    await publish(at.context);
    const [, , lost] = at.fleets[0]!.nodes;
    at.unreachable.add(lost!.url);
    await expect(publish(at.context, { renew: true })).rejects.toMatchObject({
      message: expect.stringContaining('--without node-3'),
    });
    const absent = () => trusted().entry.fleets[0]!.absent;
    const first = at.world.leaves[0]!.entry.digest;
    expect(await publish(at.context, { renew: true, without: [lost!.id as Id] })).toMatchObject({
      sequence: 2,
      serving: ['node-1', 'node-2'],
    });
    expect(absent()).toEqual([{ node: lost!.id, signed: first }]);
    await publish(at.context, { renew: true });
    expect(absent()).toEqual([{ node: lost!.id, signed: first }]);
    expect(await refresh(at.context)).toMatchObject({ sequence: 3 });
    at.unreachable.clear();
    await publish(at.context, { counting: [lost!.id as Id] });
    expect([absent(), trusted().entry.sequence]).toEqual([undefined, 4]);
  });

  test('describes an absent node as the last entry did, whatever the configuration says now', async () => {
    await publish(at.context);
    const moved = at.fleets[0]!.nodes.map((node, i) =>
      i === 2 ? { ...node, url: 'https://elsewhere.example.org' } : node,
    );
    at.fleets = [{ ...at.fleets[0]!, nodes: moved }];
    await publish(at.context, { renew: true, without: [moved[2]!.id as Id] });
    expect(trusted().entry.fleets[0]!.nodes[2]!.url).toBe(planned().nodes[2]!.url);
  });

  test("begins and ends one fleet's readmission without touching another's", async () => {
    at.fleets = [planned(), planned(3, 101)];
    await publish(at.context);
    const readmissions = () => trusted().entry.fleets.map(({ readmitted }) => readmitted?.entry);
    for (const { nodes } of at.fleets) await publish(at.context, { readmit: [nodes[0]!.id as Id] });
    expect(readmissions()).toEqual([2, 3]);
    await publish(at.context, { endReadmission: [at.fleets[1]!.id as Id] });
    expect(readmissions()).toEqual([2, undefined]);
  });

  test('can retire a fleet that has lost its quorum, but adds no fleet without all of its nodes', async () => {
    at.fleets = [planned(), planned(3, 101)];
    await publish(at.context);
    const lost = at.fleets[0]!.nodes.map(({ id }) => id as Id);
    for (const { url } of at.fleets[0]!.nodes) at.unreachable.add(url);
    await expect(publish(at.context, { renew: true, without: lost })).rejects.toMatchObject({
      code: 'configuration',
    });
    await publish(at.context, { change: { fleet: fleetOf(0), to: 'retiring' }, without: lost });
    expect(trusted().fleet.fleet.id).toBe(fleetOf(1));
    await publish(at.context, { change: { fleet: fleetOf(0), to: 'retired' } });
    expect(trusted().entry.fleets[0]).toMatchObject({ state: 'retired' });
    expect(trusted().entry.fleets[0]!.absent).toBeUndefined();
    at.fleets = [...at.fleets, planned(3, 201)];
    const [fresh] = at.fleets[2]!.nodes;
    await expect(publish(at.context, { without: [fresh!.id as Id] })).rejects.toMatchObject({
      code: 'configuration',
    });
  });

  test('reaches a fleet through one of its nodes, and reports the others', async () => {
    await publish(at.context);
    for (const { url } of at.fleets[0]!.nodes.slice(1)) at.unreachable.add(url);
    expect(await refresh(at.context)).toMatchObject({
      serving: ['node-1'],
      unreachable: [{ node: 'node-2' }, { node: 'node-3' }],
    });
    at.unreachable.add(at.fleets[0]!.nodes[0]!.url);
    await expect(refresh(at.context)).rejects.toMatchObject({ code: 'unreachable' });
  });

  test('waits for cosigners, and distributes nothing that clients would refuse', async () => {
    at.cosigners = [at.world.witness];
    await expect(publish(at.context)).rejects.toMatchObject({
      code: 'unreachable',
      evidence: { thirdParties: 0, wanted: 1 },
    });
    expect(at.served.size).toBe(0);
    at.cosigners.push(at.world.cosigners[1]!);
    expect(await publish(at.context)).toMatchObject({ sequence: 1, size: 1, admitted: true });
  });

  test('signs nothing that the witness would not admit', async () => {
    at.fleets = [{ ...planned(), nodes: planned().nodes.map((node) => ({ ...node, region: 'here' })) }];
    await expect(publish(at.context)).rejects.toMatchObject({
      code: 'configuration',
      message: expect.stringContaining('region'),
    });
    expect(at.state.candidate).toBeUndefined();
  });
});

describe('refresh', () => {
  test('fails if nothing was published before', async () => {
    await expect(refresh(at.context)).rejects.toMatchObject({ code: 'missing' });
  });

  test('renews a bundle without a new entry', async () => {
    await publish(at.context);
    at.nowMs += 20 * DAY_MS;
    expect(() => trusted()).toThrow(/too old/);
    expect(await refresh(at.context)).toMatchObject({ sequence: 1, size: 1, admitted: false });
    trusted();
  });
});

describe("an operator's command that is interrupted", () => {
  test('at any step, and run again, gives one entry, one signature of each node, and the same bundle everywhere', async () => {
    await publish(at.context);
    const whole = at.steps;
    expect(whole).toBeGreaterThan(30);
    for (let k = 0; k < whole; k += 1) {
      at.remove();
      at = new TestOperator();
      at.stepsLeft = k;
      await expect(publish(at.context), `step ${k}`).rejects.toThrow(Interrupted);
      at.stepsLeft = Number.POSITIVE_INFINITY;
      at.nowMs += 60_000;
      const { sequence, size } = await publish(at.context);
      expect([k, sequence, size, at.world.leaves.length]).toEqual([k, 1, 1, 1]);
      // A node signs again at most once, if its answer was lost.
      expect(Math.max(...at.signatures.values())).toBeLessThanOrEqual(2);
      expect(new Set(at.served.values())).toEqual(new Set([at.state.bundle]));
      trusted();
    }
  }, 600_000);

  test('before the log has the entry discards its old draft if the operator now requests a different change', async () => {
    at.unreachable.add(at.fleets[0]!.nodes[0]!.url);
    await expect(publish(at.context)).rejects.toMatchObject({ code: 'unreachable' });
    at.unreachable.clear();
    at.fleets = [...at.fleets, planned(3, 101)];
    await publish(at.context);
    expect(trusted().entry.fleets).toHaveLength(2);
    expect(at.world.leaves).toHaveLength(1);
  });
});

describe('the operator never countersigns, and keeps as evidence,', () => {
  const refused = async (what: string) => {
    const before = at.countersigned;
    const bundle = at.state.bundle;
    const error = await publish(at.context, { renew: true }).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(HoldfastError);
    const { code, evidence } = error as HoldfastError;
    expect(code).toBe('alarm');
    expect(at.countersigned).toBe(before);
    expect(at.state.bundle).toBe(bundle);
    const folder = String(evidence['evidence']);
    expect(folder).toContain(what);
    return folder;
  };

  test("somebody else's entry that is signed with the operator's own entry-signing keys", async () => {
    await publish(at.context);
    const foreign = await at.world.publish({ fleets: [{ ...goodFleet() }] });
    await at.signCheckpoint();
    const folder = await refused('foreign-entry');
    expect(readdirSync(folder).sort()).toEqual(['1.entry', 'seen.checkpoint', 'shown.checkpoint']);
    expect(parseSignedEntry(readFileSync(join(folder, '1.entry'), 'utf8')).entry.digest).toBe(
      foreign.entry.digest,
    );
    // The operator does not countersign it later either, when the log has more entries.
    await refused('foreign-entry');
  });

  test('a log that begins with an entry of somebody else', async () => {
    await at.world.publish();
    await at.signCheckpoint();
    await refused('foreign-entry');
    expect(existsSync(join(at.folder, 'candidate.json'))).toBe(false);
  });

  test('a log that became smaller', async () => {
    await publish(at.context);
    await publish(at.context, { renew: true });
    await at.signCheckpoint(1);
    await refused('rolled-back');
    at.shown = { checkpoint: undefined };
    await refused('rolled-back');
  });

  test('a log that becomes smaller when its key is replaced', async () => {
    await publish(at.context);
    await publish(at.context, { renew: true });
    const second = noteKey(at.world.log.vkey.name, 'second');
    at.world.rotate({ log: second.vkey.text });
    at.shown = { checkpoint: await at.world.checkpoint({ log: second, size: 1 }) };
    await refused('rolled-back');
    at.shown = { checkpoint: await at.world.checkpoint() };
    await expect(publish(at.context)).rejects.toMatchObject({ code: 'not-signed' });
  });

  test('a log that shows a different history', async () => {
    await publish(at.context);
    const other = new World();
    await other.publish({ validUntil: '2026-12-24T00:00:00Z' });
    at.shown = { checkpoint: await other.checkpoint() };
    await refused('another-past');
    await other.publish();
    at.shown = { checkpoint: await other.checkpoint() };
    await refused('another-past').catch(() => undefined);
    expect(at.countersigned).toContain(`${at.world.log.vkey.name}\n1\n`);
  });

  test("an entry that differs from the one in the log's Merkle tree", async () => {
    await publish(at.context);
    await at.world.publish();
    await at.signCheckpoint();
    // The log tries to present a foreign entry as one of ours.
    at.shown = { leaf: (index) => (index === 1 ? at.world.leaves[0]!.leaf : undefined) };
    await refused('another-entry');
  });

  test('a checkpoint by another key', async () => {
    await publish(at.context);
    at.shown = {
      checkpoint: await at.world.checkpoint({ log: at.world.release[0]!, origin: at.world.log.vkey.name }),
    };
    await expect(publish(at.context)).rejects.toMatchObject({ code: 'not-signed' });
  });
});
