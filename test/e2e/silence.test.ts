/**
 * Invariant 3 on real processes: until a guess is confirmed, a right and a wrong one look alike in everything that
 * a node says, stores, counts, measures or traces. Only the client knows, and it tells with the confirmation,
 * when the guess is counted.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import type { Id } from '../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { Disk } from './disk.ts';
import { QUICK, TestFleet, waitingForAll, withTenant } from './fleet.ts';

const NODES = ['node-1', 'node-2', 'node-3'] as const;
const RIGHT = normalisePasscode('83120465');
const WRONG = normalisePasscode('60417733');

let fleet: TestFleet;
const disks = new Map<string, Disk>();
beforeAll(async () => {
  fleet = await TestFleet.up(3, (name, config) => {
    if (name === 'accounts') return config;
    // A node sends notices some time after the guess, and each costs a signature and a write.
    const quiet = withTenant(config, { eventsUrl: undefined });
    const timing = { ...(waitingForAll(quiet)['timing'] as object), catchUpIntervalMs: 500 };
    return { ...quiet, timing, trace: { level: 'debug' } };
  });
  for (const node of NODES) disks.set(node, await Disk.of(join(fleet.folder, node)));
});
afterAll(() => fleet?.down());

/** One node's disk, counters, metrics and trace at one moment. */
interface Moment {
  readonly proof: string;
  readonly own: string;
  readonly due: boolean;
  readonly events: readonly string[];
  readonly changed: number;
  /** Counted things by name: commits and calls of the token, requests by path and status. */
  readonly numbers: ReadonlyMap<string, number>;
  readonly lines: readonly string[];
}

async function momentOf(node: string, slot: Id): Promise<Moment> {
  const { proof, own, due, changed, history } = (disks.get(node) ?? expect.fail('no such node')).row(slot);
  const { port } = fleet.config(node)['metrics'] as { port: number };
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  const trace = readFileSync(join(fleet.folder, node, 'trace.log'), 'utf8')
    .trimEnd()
    .split('\n');
  return {
    proof,
    own,
    due,
    changed,
    events: history
      .map(({ kind, generation, attempt, count }) => `${kind} ${generation} ${attempt} ${count}`)
      .reverse(),
    numbers: new Map(
      [
        ...metrics.matchAll(
          /^(holdfast_(?:commit_sequence|slots|locks_due|request_seconds_count\S*)) (\S+)$/gm,
        ),
      ].map(([, name, value]) => [name ?? '', Number(value)]),
    ),
    lines: trace.filter((line) => line.startsWith('{') && !BY_ITSELF.test(line)).map(shapeOf),
  };
}

/** What nodes ask each other, and when they look at how they are, does not follow from a guess. */
const BY_ITSELF = /"msg":"(a peer connected|answered a peer|ready|not ready)/;

/** A trace line without what differs from line to line: times and request ids. */
function shapeOf(line: string): string {
  const { level, msg, req, res, ...rest } = JSON.parse(line) as Record<
    string,
    Record<string, unknown> | string | number
  >;
  const { method, path } = (req ?? {}) as Record<string, unknown>;
  return JSON.stringify([level, msg, method, path, res, Object.keys(rest).sort()]);
}

/** What a guess did at one node between two moments, in sizes and counts. */
function difference(before: Moment, after: Moment) {
  const numbers = [...after.numbers].map(
    ([name, value]) => [name, value - (before.numbers.get(name) ?? 0)] as const,
  );
  return {
    proof: after.proof.length - before.proof.length,
    own: after.own.length - before.own.length,
    due: after.due,
    events: after.events.slice(before.events.length),
    writes: after.changed - before.changed,
    numbers: numbers.filter(([, count]) => count !== 0),
    lines: after.lines.slice(before.lines.length),
  };
}

interface Wire {
  readonly path: string;
  readonly status: number;
  readonly headers: readonly string[];
  readonly sent: number;
  readonly got: number;
}

/** Makes one guess at a new account, and stops just before the client reports the result. */
async function observe(user: string, passcode: Secret<Uint8Array>, confirms = false) {
  const key = systemRandom(32);
  const owner = await fleet.device(user);
  expect(await owner.deposit(PASSCODE, new Secret(key), RIGHT, QUICK)).toMatchObject({ acknowledged: 3 });
  const slot = owner.slot(PASSCODE);
  const moments = () => Promise.all(NODES.map((node) => momentOf(node, slot)));
  const before = await moments();
  const wire: Wire[] = [];
  let over = false;
  const device = await fleet.device(user, 0, {
    fetch: async (url, init) => {
      if (over && !confirms) throw new Error('the device is switched off');
      const response = await fleet.fetch(url, init);
      const { status, headers } = response;
      // The headers of the rate limit count this test's requests.
      const kept = [...headers].filter(
        ([name]) => name !== 'date' && name !== 'x-request-id' && !name.startsWith('ratelimit'),
      );
      const got = (await response.clone().text()).length;
      wire.push({
        path: new URL(url).pathname,
        status,
        headers: kept.map((pair) => pair.join(': ')),
        sent: String(init.body).length,
        got,
      });
      over ||= url.endsWith('/attempt');
      return response;
    },
  });
  const outcome = await device.recover(PASSCODE, passcode).then(
    ({ kind }) => kind,
    ({ code }: { code: string }) => code,
  );
  // Who is asked for an answer depends on who votes first. The others get the certificate by catch-up.
  const isCertified = (node: string) => disks.get(node)?.row(slot).proof.includes('"attempt"');
  await vi.waitUntil(() => NODES.every(isCertified), { timeout: 60_000, interval: 200 });
  const after = await moments();
  /** A slow node may be asked for its answer before its vote. It then gives none, whatever the guess. */
  const allVoted = after.every(({ own }) => own.includes('"attemptVote"'));
  return {
    outcome,
    wire,
    nodes: after.map((moment, i) => difference(before[i] as Moment, moment)),
    allVoted,
  };
}

async function observeAll(user: string, passcode: Secret<Uint8Array>) {
  for (let i = 0; i < 10; i += 1) {
    const observed = await observe(`${user}-${i}`, passcode);
    if (observed.allVoted) return observed;
  }
  return expect.fail('some node never votes on this guess');
}

it('nodes cannot tell right from wrong guesses by their answers, stored data, counters, metrics or logs', async () => {
  // The first conversation opens connections and fetches the keys for passes.
  await observe('first', WRONG);
  const observed = [
    await observeAll('guess-a', RIGHT),
    await observeAll('guess-b', WRONG),
    await observeAll('guess-c', WRONG),
    await observeAll('guess-d', RIGHT),
  ];
  // The client knows the result although nobody answers it any more. What follows is all that others have.
  expect(observed.map(({ outcome }) => outcome)).toEqual(['opened', 'wrong', 'wrong', 'opened']);
  const [first, ...others] = observed.map(({ outcome: _, ...seen }) => seen);
  expect(first?.wire.map(({ path }) => path)).toEqual(['/v1/status', '/v1/attempt']);
  for (const { numbers, events } of first?.nodes ?? []) {
    // The guess is counted by then.
    expect(events).toEqual(['guess 1 1 1']);
    expect(new Map(numbers).get('holdfast_commit_sequence')).toBe(1);
  }
  for (const other of others) expect(other).toEqual(first);
});

it('right and wrong guesses do look different to the nodes once the client sends its confirmation (control case)', async () => {
  const right = await observe('later-a', RIGHT, true);
  const wrong = await observe('later-b', WRONG, true);
  expect([right.outcome, wrong.outcome]).toEqual(['opened', 'wrong']);
  expect(right.nodes).not.toEqual(wrong.nodes);
  for (const { events } of right.nodes) expect(events).toContain('success 1 1 1');
});
