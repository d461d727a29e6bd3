/** A device gives up the record that it keeps only for one that follows it (docs/spec/restore.md, "Devices"). */
import { expect, test } from 'vitest';
import { memoryPendingStore } from '../../../../src/client/vault/device-state/pending-store.ts';
import { keepRecord, loadRecord, type Reader } from '../../../../src/client/vault/fleet-restore/records.ts';
import type { SlotStatus } from '../../../../src/protocol/quorum/client/status.ts';
import { inEra } from '../../../../src/protocol/quorum/eras.ts';
import { registrationOf } from '../../../../src/protocol/quorum/proofs.ts';
import { PASSCODE } from '../../../../src/protocol/registration/slot.ts';
import { type Certified, FLEET, headOf, record, type TokenName, verify } from './sites.ts';

const OLD: TokenName[] = ['a0', 'b0'];
const NEW: TokenName[] = ['a1', 'b1'];

function statusOf({ activeRegistration }: Certified): SlotStatus {
  const report = headOf({ activeRegistration }) as unknown as SlotStatus['reports'][number];
  return {
    reports: [report, report],
    registration: registrationOf(activeRegistration, FLEET),
    proof: activeRegistration,
    locked: false,
  };
}

test.each([
  [3, OLD, inEra(4, 2), NEW, true],
  [3, OLD, inEra(3, 2), NEW, false],
  [2, NEW, 3, OLD, false],
])(
  'a device that saved generation %i (voters %s) replaces it with generation %i (voters %s): %s',
  async (generation, voters, next, nextVoters, isReplaceable) => {
    const [kept, shown] = [await record(generation, voters), await record(next, nextVoters)];
    const { place } = registrationOf(kept.activeRegistration, FLEET).core;
    const reader = {
      pendingStore: memoryPendingStore(),
      client: { fleet: FLEET, verify, place },
    } as unknown as Reader;
    for (const one of [kept, shown]) await keepRecord(reader, PASSCODE, statusOf(one));
    expect(headOf({ activeRegistration: (await loadRecord(reader, PASSCODE))! })).toEqual(
      headOf(isReplaceable ? shown : kept),
    );
  },
);
