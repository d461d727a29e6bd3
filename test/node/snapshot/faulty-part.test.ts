/** One node cannot make a snapshot useless by signing a part that no spare can read. The tests build on each other. */
import '../../client/fast-signatures.ts';
import { copyFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { SnapshotCipher } from '../../../src/hsm/pkcs11/shares/snapshot-cipher.ts';
import { MissingRecords } from '../../../src/node/core/counters/missing-records.ts';
import { scanSnapshot } from '../../../src/operator/fleet-snapshots/file.ts';
import { HoldfastError } from '../../../src/protocol/base/errors.ts';
import { Person } from '../person.ts';
import { Disaster } from './disaster.ts';

const { create } = SnapshotCipher;
/** What a faulty core does in place of making the key of its part. */
const FAULTS: Record<string, typeof create> = {
  none: create,
  key: (spares) => {
    const { cipher, key } = create(spares);
    return { cipher, key: { ...key, wrapped: key.wrapped.toReversed() } };
  },
  pages: (spares) => ({ ...create(spares), cipher: create(spares).cipher }),
};
const SNAPSHOTS = {
  'no part': { sites: [0, 1, 2], faults: [] },
  'one key of two': { sites: [0, 1], faults: ['key'] },
  'one part of two': { sites: [0, 1], faults: ['pages'] },
  'a key and a part of three': { sites: [0, 1, 2], faults: ['key', 'pages'] },
  'two parts of three': { sites: [0, 1, 2], faults: ['pages', 'pages'] },
  // A node that reports such a loss is asked three times.
  'one of three partial parts': { sites: [0, 1, 2], faults: [...Array(8).fill('none'), 'pages'] },
  'one key of three': { sites: [0, 1, 2], faults: ['key'] },
  'one part of three': { sites: [0, 1, 2], faults: ['pages'] },
};

let disaster: Disaster;
const nodes = () => disaster.fleet.first;
const fileOf = (name: string): string => `${disaster.fleet.file} ${name}`;

/** Each node then signs that it lacks a record. */
function reportLosses(): void {
  const { checkedFeed } = MissingRecords.prototype;
  vi.spyOn(MissingRecords.prototype, 'checkedFeed').mockImplementation(async function* (
    this: MissingRecords,
    census,
  ) {
    return { ...(yield* checkedFeed.call(this, census)), unnamed: 1 };
  });
}

beforeAll(async () => {
  disaster = await Disaster.prepare(['spare', 'spare', 'spare']);
  await (await Person.of(nodes(), 'ada')).deposit('271828', new Uint8Array(32).fill(7));
  for (const [name, { sites, faults }] of Object.entries(SNAPSHOTS)) {
    const spy = vi.spyOn(SnapshotCipher, 'create');
    for (const fault of faults) spy.mockImplementationOnce(FAULTS[fault]!);
    if (name.includes('partial')) reportLosses();
    await disaster.fleet.take(sites);
    copyFileSync(disaster.fleet.file, fileOf(name));
    vi.restoreAllMocks();
  }
});
afterEach(() => {
  vi.restoreAllMocks();
  nodes().traces.length = 0;
  disaster.fates = ['survivor', 'survivor', 'survivor'];
});
afterAll(() => disaster?.fleet.first.close());

function restore(name: keyof typeof SNAPSHOTS): Promise<void> {
  copyFileSync(fileOf(name), disaster.fleet.file);
  return disaster.restoreAtOnce();
}

/** The nodes whose parts the importers have called unreadable. */
const blamed = () =>
  nodes().traces.flatMap(({ what, fields }) => (what === 'proof-refused' ? fields['peer'] : []));

test.for([
  ['one key of two', 'share-refused'],
  ['one part of two', 'malformed'],
  ['a key and a part of three', 'malformed'],
  ['two parts of three', 'malformed'],
] as const)(
  'a restore is refused if %s cannot be read, because the other parts may lack a record',
  async ([name, code]) => {
    await expect(restore(name)).rejects.toMatchObject({ code });
  },
);

/** @returns the remaining steps */
async function approve(name: keyof typeof SNAPSHOTS): Promise<AsyncGenerator<string>> {
  copyFileSync(fileOf(name), disaster.fleet.file);
  const steps = disaster.restore();
  while ((await steps.next()).value !== 'the restore is approved');
  return steps;
}

async function finish(steps: AsyncGenerator<string>): Promise<void> {
  while (!(await steps.next()).done);
}

test('a snapshot part that lacks records cannot replace an unreadable part', async () => {
  await expect(restore('one of three partial parts')).rejects.toMatchObject({
    code: 'malformed',
  });
});

test('a transient token failure does not make a restore skip a snapshot part', async () => {
  const steps = await approve('no part');
  const failure = new HoldfastError('token-unavailable', 'the HSM is unavailable');
  vi.spyOn(SnapshotCipher, 'open').mockRejectedValueOnce(failure);
  await expect(finish(steps)).rejects.toBe(failure);
});

test('a restore does not skip a snapshot part that a server has damaged', async () => {
  const steps = await approve('one key of three');
  const { importer } = nodes().core(0);
  const add = importer.add.bind(importer);
  const { parts } = await scanSnapshot(disaster.fleet.file);
  vi.spyOn(importer, 'add').mockImplementation((request) =>
    add(request.first === parts[0]!.first ? { ...request, page: 'AAAA' } : request),
  );
  await expect(finish(steps)).rejects.toThrow('has not imported the whole snapshot');
  expect(blamed()).toEqual([]);
});

test.for(['one key of three', 'one part of three'] as const)(
  'if %s cannot be read, the other snapshot parts restore the key',
  async (name) => {
    await restore(name);
    expect(await (await Person.of(nodes(), 'ada')).recover('271828')).toMatchObject({ kind: 'opened' });
    expect(new Set(blamed()).size).toBe(1);
  },
);
