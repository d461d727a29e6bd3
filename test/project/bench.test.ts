/**
 * The benchmark runs, prints one JSON line per figure with the words of docs/understand/performance.md, and leaves nothing
 * behind.
 * @needs chromium
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { isLong } from '../sweep.ts';

const run = promisify(execFile);
const root = join(import.meta.dirname, '../..');

const integer = v.pipe(v.number(), v.integer());
const rate = v.pipe(
  v.number(),
  v.check((value) => value > 0),
);
const every = {
  loadavg: v.number(),
  cores: v.pipe(
    integer,
    v.check((value) => value > 0),
  ),
  time: v.pipe(
    v.string(),
    v.check((time) => new Date(time).toJSON() === time, 'Invalid ISO datetime'),
  ),
};
const latency = {
  p50Ms: rate,
  p99Ms: rate,
  inFlight: v.pipe(
    integer,
    v.check((value) => value > 0),
  ),
};
const load = {
  nodes: v.literal(3),
  clients: v.literal('raw'),
  connections: v.literal('new'),
  accounts: integer,
  deviceMs: integer,
  sessions: integer,
  ...latency,
  ofCeiling: rate,
  cpuOfCeiling: rate,
  seconds: rate,
  failed: v.literal(0),
  cpuSeconds: v.strictObject({ nodes: rate, clients: rate, accounts: v.number() }),
  nodeCpuMsEach: rate,
  clientCpuMsEach: rate,
  commitsEach: rate,
  tokenObjectsPerCommit: rate,
  rowKBEach: rate,
  feedKBEach: v.number(),
};
const line = v.variant('bench', [
  v.strictObject({
    bench: v.literal('token-ceiling'),
    nodes: v.literal(3),
    recoveriesPerSecond: rate,
    slowestToken: rate,
    cpuMsEach: rate,
    seconds: rate,
    ...latency,
    ...every,
  }),
  v.strictObject({
    bench: v.literal('fleet-registrations'),
    registrationsPerSecond: rate,
    registrations: integer,
    ...load,
    ...every,
  }),
  v.strictObject({
    bench: v.literal('fleet-recoveries'),
    recoveriesPerSecond: rate,
    recoveries: integer,
    residentMiB: v.pipe(v.array(rate), v.length(3)),
    ...load,
    ...every,
  }),
  v.object({ bench: v.literal('argon2id'), nativeMs: rate, browserMs: rate, ofNative: rate, ...every }),
  v.strictObject({
    bench: v.literal('hsm-calls'),
    nodes: v.literal(5),
    recoveries: integer,
    registrationCallsAtNode: rate,
    loneRegistrationCallsAtNode: rate,
    callsEach: rate,
    deviceCallsEach: rate,
    ...every,
  }),
  v.strictObject({
    bench: v.literal('network-hsm'),
    deviceMs: rate,
    sessions: integer,
    ofNoDelay: rate,
    registrationsOfNoDelay: rate,
    ...every,
  }),
  v.strictObject({
    bench: v.literal('distance'),
    nodes: v.literal(3),
    deviceMs: v.literal(0),
    distanceMs: integer,
    recoveryMs: rate,
    typedMs: rate,
    roundTrips: v.optional(v.number()),
    typedRoundTrips: v.optional(v.number()),
    ...every,
  }),
  v.strictObject({
    bench: v.literal('command'),
    nothingMs: rate,
    helpMs: rate,
    statusMs: rate,
    helpOfNode: rate,
    statusOfNode: rate,
    ...every,
  }),
  v.strictObject({
    bench: v.literal('command-with-fleet'),
    nodes: integer,
    nothingMs: rate,
    statusMs: rate,
    statusOfNode: rate,
    ...every,
  }),
  v.strictObject({
    bench: v.literal('node'),
    nodes: v.literal(3),
    startCpuSeconds: rate,
    idleMiB: rate,
    idleCpuPercent: v.number(),
    recoveries: rate,
    firstThirdMiB: rate,
    loadedMiB: rate,
    ofFirstThird: rate,
    ...every,
  }),
  v.strictObject({
    bench: v.literal('slots'),
    slots: integer,
    pages: integer,
    store: v.literal('sqlite'),
    votesAndAnswersPerSecond: rate,
    ofSmallest: rate,
    fillSeconds: rate,
    startSeconds: rate,
    databaseMiB: rate,
    residentMiB: rate,
    ...latency,
    ...every,
  }),
  v.strictObject({
    bench: v.literal('counters'),
    slots: integer,
    recoveriesPerSecond: rate,
    ofSmallest: rate,
    batchesPerSecond: rate,
    batchesOfSmallest: rate,
    // Five calls that a batch waits for. The others remove old objects, once in several batches.
    callsPerBatch: v.pipe(v.number(), v.minValue(5), v.maxValue(8)),
    fillSeconds: rate,
    startSeconds: rate,
    residentMiB: rate,
    ...latency,
    ...every,
  }),
  v.strictObject({
    bench: v.literal('backup'),
    sizeMiB: integer,
    turns: integer,
    mibPerSecond: v.strictObject(
      v.entriesFromList(
        [
          'holdfast',
          'verified',
          'age',
          'ageSynced',
          'bareCipher',
          'holdfastRestore',
          'recordedRestore',
          'ageRestore',
        ],
        rate,
      ),
    ),
    ofAge: rate,
    ofAgeSynced: rate,
    verifiedOfAge: rate,
    ofBareCipher: rate,
    restoreOfAge: rate,
    recordedRestoreOfAge: rate,
    kibPerFile: v.number(),
    ...every,
  }),
]);

/** @returns the names of the printed figures, in order. Fails if anything is left behind. */
async function figuresOf(...args: readonly string[]): Promise<string[]> {
  const temporary = mkdtempSync(join(tmpdir(), 'holdfast-bench-test-'));
  try {
    const { stdout } = await run(
      process.execPath,
      [join(root, 'scripts/bench/main.ts'), '--quick', ...args],
      {
        env: { ...process.env, TMPDIR: temporary },
        // It then stops its fleet and removes its folders.
        timeout: 800_000,
      },
    );
    const lines = stdout.trim().split('\n');
    expect(readdirSync(temporary)).toEqual([]);
    return lines.map((text) => v.parse(line, JSON.parse(text)).bench);
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}

const FLEET = ['token-ceiling', 'token-ceiling', 'fleet-registrations', 'fleet-recoveries'];

test('the benchmark prints only the requested figures, as documented', async () => {
  expect(await figuresOf('--only', 'counters')).toEqual(['counters', 'counters']);
});

if (isLong)
  test('the benchmark prints every figure as documented', { timeout: 900_000 }, async () => {
    expect(await figuresOf()).toEqual([
      ...FLEET,
      'argon2id',
      'hsm-calls',
      ...FLEET,
      ...FLEET,
      'network-hsm',
      'command',
      'node',
      'command-with-fleet',
      'distance',
      'distance',
      'slots',
      'slots',
      'counters',
      'counters',
      'backup',
    ]);
  });
