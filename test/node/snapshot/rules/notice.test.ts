/** Whether a passcode is the snapshot's or a later one (docs/spec/restore.md, "The notice"). */
import { expect, test } from 'vitest';
import { RESTORE_SLOTS } from '../../../../src/node/core/counters/token-limits.ts';
import { RestoreState } from '../../../../src/node/core/fleet-snapshots/restore-state.ts';
import { importSigner } from '../../../../src/node/core/fleet-snapshots/restore-statement.ts';
import { NO_ID } from '../../../../src/protocol/base/bytes.ts';
import type { CallResult, Client } from '../../../../src/protocol/quorum/client/effects.ts';
import { confirmRestore, readRestored } from '../../../../src/protocol/quorum/client/restored.ts';
import { afterActivation, NEW_COUNTERS } from '../../../../src/protocol/quorum/counters.ts';
import { isAfterSnapshot, withVotes } from '../../../../src/protocol/quorum/snapshot-votes.ts';
import { PASSCODE } from '../../../../src/protocol/registration/slot.ts';
import { decodeMessage, encodeMessage } from '../../../../src/protocol/statements/message.ts';
import { memberOf } from './member.ts';
import { FLEET, restoreBy, signedBy, type TokenName, verify } from './sites.ts';

const restored = restoreBy(['a1', 'b1']);

/** @param sequences of the three sites; 0 for no vote */
function certificate(...sequences: number[]) {
  const head = { fleet: FLEET.id, slot: NO_ID, generation: 1, digest: NO_ID };
  const votes = FLEET.nodes.flatMap(({ id: signer }, site) => {
    const bytes = encodeMessage('node/register-vote', {
      ...head,
      signer,
      sequence: BigInt(sequences[site]!),
    });
    return sequences[site] ? { bytes, signature: new Uint8Array(64) } : [];
  });
  return { votes };
}

test.each([
  [[5, 9, 0], false],
  [[7, 3, 0], false],
  [[8, 10, 0], true],
  [[0, 10, 1], true],
  [[8, 9, 0], undefined],
])(
  'isAfterSnapshot, for a snapshot at the commit sequence numbers 7, 9 and 0 and votes at %o, returns %s',
  (sequences, isLater) => {
    const latest = withVotes(FLEET, withVotes(FLEET, [], certificate(5, 9, 0)), certificate(7, 3, 0));
    expect(latest).toEqual([7n, 9n, 0n]);
    expect(isAfterSnapshot(FLEET, latest, certificate(...sequences))).toBe(isLater);
  },
);

test('an HSM token keeps the commit sequence numbers of the snapshot that it imported, and reports them only for that restore', async () => {
  const { parts, driver, entry, counters } = await memberOf('a1', { restored });
  const sign = importSigner(driver);
  expect(await sign()).toBeUndefined();
  const sequences = [7n, 2n ** 60n, 0n];
  await driver.restore.markImported(restored, 0, sequences);
  const afterRestart = async () => {
    const state = new RestoreState(parts, parts.moment);
    await state.load();
    return state.snapshotVotes;
  };
  expect(await afterRestart()).toEqual(sequences);
  expect(decodeMessage('node/imported', (await sign())!.bytes)).toMatchObject({ sequences });

  entry.restored = { ...restored, entry: 3 };
  expect(await sign()).toBeUndefined();
  // As release 0.6 marks an import.
  await counters.commit(RESTORE_SLOTS.imported, afterActivation(NEW_COUNTERS, 3));
  expect(await afterRestart()).toBeUndefined();
});

const client = {
  fleet: FLEET,
  verify,
  place: { tenant: 'test', account: NO_ID, method: PASSCODE },
} as Client;

function statusBy(name: TokenName, sequences?: bigint[], { tokens } = restored): Partial<CallResult> {
  return {
    restored: signedBy(name, 'node/restored', { tokens: restored.tokens, taken: sequences ? 7 : 0 }),
    ...(sequences && { imported: signedBy(name, 'node/imported', { tokens, sequences }) }),
  };
}

test.each<[string, Partial<CallResult>[], bigint[] | undefined]>([
  ['two importers agree', [statusBy('a1', [1n]), statusBy('b1', [1n])], [1n]],
  ['the first is a survivor', [statusBy('c0'), statusBy('b1', [1n])], [1n]],
  ['two importers differ', [statusBy('a1', [1n]), statusBy('b1', [2n])], undefined],
  ['they are of another restore', [statusBy('a1', [1n], restoreBy(['a1'])), statusBy('c0')], undefined],
  [
    'they are not signed',
    [
      {
        ...statusBy('a1', [1n]),
        imported: { ...statusBy('a1', [1n]).imported!, signature: new Uint8Array(64) },
      },
      statusBy('c0'),
    ],
    undefined,
  ],
])(
  'confirmRestore returns the snapshot’s commit sequence numbers only if signed and undisputed: %s',
  (_, [first, ...others], votes) => {
    const machine = confirmRestore(client, readRestored(client, first!)!);
    let step = machine.next();
    while (!step.done) step = machine.next(step.value.kind === 'call' ? others.shift() : {});
    expect(step.value).toEqual({ tokens: restored.tokens, takenMs: 7000, votes });
  },
);
