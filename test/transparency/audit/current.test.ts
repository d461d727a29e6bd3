/** Tests that older evidence raises no alarm after routine changes, but does if the fleet has left its history. */
import { describe, expect, test } from 'vitest';
import { type Id, toId } from '../../../src/protocol/base/bytes.ts';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { safetyNumber } from '../../../src/protocol/base/text/safety-number.ts';
import { verifyP256 } from '../../../src/protocol/registration/unlock.ts';
import type { Bundle } from '../../../src/protocol/trust/bundle.ts';
import { checkNames } from '../../../src/protocol/trust/check.ts';
import { auditCurrent, auditGiven } from '../../../src/transparency/audit/current.ts';
import { failureOf } from '../../../src/transparency/audit/failures.ts';
import type { LogSource } from '../../../src/transparency/audit/log-source.ts';
import { finding, reportOf } from '../../../src/transparency/audit/report.ts';
import { parseTilePath, tileBytes } from '../../../src/transparency/tiles/tile.ts';
import { noteKey } from '../../protocol/tlog/keys.ts';
import { goodFleet, NOW_MS, World } from '../../protocol/trust/world.ts';
import { liveAnswer } from './live-answer.ts';

const [RELEASE, NEXT_RELEASE] = [toId('aa'.repeat(32)), toId('bb'.repeat(32))];
const running = (digest: Id, rebuild = 'npm run release') => ({
  fleets: [{ ...goodFleet(), measurements: [{ digest, rebuild }] }],
});
const options = { policy: { minCosigners: 1, allowSimulated: false }, nowMs: NOW_MS, verify: verifyP256 };

/** A world with one entry, and its bundle as evidence of three weeks ago has it. */
async function published() {
  const world = new World();
  await world.publish(running(RELEASE));
  return { world, given: await world.bundle({ cosignedAtMs: NOW_MS - 21 * DAY_MS }) };
}

const logOf = ({ tree }: World): LogSource => ({
  name: 'log',
  read: (path) => tileBytes(parseTilePath(path), tree.read),
});

/** @param served as for `liveAnswer` */
async function audit(world: World, given: Bundle, served: readonly Bundle[], log?: LogSource) {
  const fetchText = async (url: string) => liveAnswer(url, served);
  const audited = { from: 'evidence', ...auditGiven(given.line, { ...options, roots: world.roots[0]! }) };
  const { current, findings } = await auditCurrent(audited, {
    ...options,
    fetchText,
    random: systemRandom,
    log,
  });
  return {
    outcome: reportOf([...current.findings, ...findings], []).outcome,
    sequence: current.trusted?.entry.sequence,
    results: findings.map(({ name, result }) => `${name}: ${result}`),
  };
}

const LIVE = ['live node-1: good', 'live node-2: good', 'live node-3: good'];
const release = [noteKey('new-1.example.org'), noteKey('new-2.example.org')];
const NEW_KEYS = { release: { threshold: 2, keys: release.map(({ vkey }) => vkey.text) } };

describe('older evidence still verifies after', () => {
  test('a refresh', async () => {
    const { world, given } = await published();
    expect(await audit(world, given, [given])).toMatchObject({ outcome: 'stale' });
    expect(await audit(world, given, [await world.bundle()])).toEqual({
      outcome: 'good',
      sequence: 1,
      results: LIVE,
    });
  });

  test('a new root, and a renewal under its keys', async () => {
    const { world, given } = await published();
    world.rotate(NEW_KEYS);
    await world.publish(running(RELEASE), { release });
    expect(await audit(world, given, [await world.bundle()])).toEqual({
      outcome: 'good',
      sequence: 2,
      results: ['newer: good', ...LIVE],
    });
    // Whoever has only the new root cannot judge the old evidence, and is told so.
    const { findings } = auditGiven(given.line, { ...options, roots: world.roots[1]! });
    expect(reportOf(findings, []).outcome).toBe('unknown');
  });

  test('a renewal and a new release, which the log proves or its cosigners vouch for', async () => {
    const { world, given } = await published();
    await world.publish(running(RELEASE));
    await world.publish(running(NEXT_RELEASE));
    const served = [await world.bundle()];
    const good = { outcome: 'good', sequence: 3 };
    expect(await audit(world, given, served, logOf(world))).toEqual({
      ...good,
      results: ['newer: good', ...LIVE],
    });
    expect(await audit(world, given, served)).toEqual({ ...good, results: ['newer: noted', ...LIVE] });
  });

  test('a renewal that one node has not heard of yet', async () => {
    const { world, given } = await published();
    await world.publish(running(RELEASE));
    expect(await audit(world, given, [await world.bundle(), given])).toMatchObject({
      outcome: 'good',
      results: expect.arrayContaining(['live node-2: noted']),
    });
  });
});

describe('older evidence fails verification if the nodes serve', () => {
  test.each([
    [1, 'views: bad'],
    [2, 'newer: bad'],
    [3, 'newer: bad'],
  ])('entry %i of a different log history', async (sequence, result) => {
    const { world, given } = await published();
    const other = new World();
    for (let i = 0; i < sequence; i += 1) await other.publish(running(RELEASE, 'otherwise'));
    const audited = await audit(world, given, [await other.bundle()], logOf(other));
    expect(audited).toEqual({ outcome: 'bad', sequence: 1, results: [result] });
  });

  test('a later entry by entry-signing keys that the root of the evidence has replaced', async () => {
    const { world } = await published();
    world.rotate(NEW_KEYS);
    await world.publish(running(RELEASE), { release });
    const given = await world.bundle();
    await world.publish(running(NEXT_RELEASE));
    expect(await audit(world, given, [await world.bundle({ roots: [] })])).toMatchObject({
      outcome: 'bad',
      sequence: 2,
    });
  });
});

test('every failed check is explained without log jargon, and with a next step', () => {
  for (const name of [...checkNames, 'live node-1', 'file VERIFY.txt', 'newer', 'views']) {
    const { problem, next } = failureOf(finding(name, 'bad', 'The leaf is not at this index in the tree.'))!;
    expect(`${problem} ${next}`).not.toMatch(/leaf|tree|index|cosign|bundle|entry/);
    expect(next).toMatch(/^[A-Z].*[.]$/);
  }
});

test("the safety number is the last 60 decimal digits of the fleet's id", () => {
  // 2^256 - 1, by Python.
  expect(safetyNumber(toId('ff'.repeat(32))).join(' ')).toBe(
    '42357 09850 08687 90785 32699 84665 64056 40394 57584 00791 31296 39935',
  );
  expect(safetyNumber(toId(`${'00'.repeat(31)}ff`)).join('')).toBe('255'.padStart(60, '0'));
});
