/** A device gives up the record that it keeps only for one that follows it (docs/spec/restore.md, "Devices"). */
import { expect, test } from 'vitest';
import { memoryMemos } from '../../../../src/client/device-state/pending-store.ts';
import { keepRecord, loadRecord, type Reader } from '../../../../src/client/fleet-restore/records.ts';
import type { SlotStatus } from '../../../../src/protocol/quorum/client/status.ts';
import { inEra } from '../../../../src/protocol/quorum/eras.ts';
import { registrationOf } from '../../../../src/protocol/quorum/proofs.ts';
import { PASSCODE } from '../../../../src/protocol/registration/slot.ts';
import { type Certified, FLEET, headOf, record, type TokenName, verify } from './sites.ts';

const OLD: TokenName[] = ['a0', 'b0'];
const NEW: TokenName[] = ['a1', 'b1'];

function statusOf({ standing }: Certified): SlotStatus {
  const report = headOf({ standing }) as unknown as SlotStatus['reports'][number];
  return {
    reports: [report, report],
    registration: registrationOf(standing, FLEET),
    proof: standing,
    locked: false,
  };
}

test.each([
  [3, OLD, inEra(4, 2), NEW, true],
  [3, OLD, inEra(3, 2), NEW, false],
  [2, NEW, 3, OLD, false],
])(
  'generation %i by %s gives way to %i by %s: %s',
  async (generation, voters, next, nextVoters, givesWay) => {
    const [kept, shown] = [await record(generation, voters), await record(next, nextVoters)];
    const { place } = registrationOf(kept.standing, FLEET).core;
    const reader = { memos: memoryMemos(), client: { fleet: FLEET, verify, place } } as unknown as Reader;
    for (const one of [kept, shown]) await keepRecord(reader, PASSCODE, statusOf(one));
    expect(headOf({ standing: (await loadRecord(reader, PASSCODE))! })).toEqual(
      headOf(givesWay ? shown : kept),
    );
  },
);
