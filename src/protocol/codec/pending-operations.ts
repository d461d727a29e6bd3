/** The JSON schema of a slot's unfinished operations, which a client saves to resume them after a crash. */
import * as v from '../base/schema.ts';
import { CHECKED_BYTES } from '../oprf/checked.ts';
import { POINT } from '../oprf/element.ts';
import type { PendingOperations, Reconciled, UnreportedOwner } from '../quorum/client/effects.ts';
import {
  binary,
  confirmed,
  copies,
  id,
  REGISTRATION_BYTES_MAX,
  signedStatement,
  votes,
  withdrawals,
} from './values.ts';

const deposit = v.strictObject({
  registration: binary(REGISTRATION_BYTES_MAX),
  activation: signedStatement,
  approval: v.exactOptional(signedStatement),
  freed: v.exactOptional(votes),
  copies: v.exactOptional(copies),
  votes: v.exactOptional(votes),
  told: v.exactOptional(v.literal(true)),
  note: v.exactOptional(v.string()),
  announced: v.exactOptional(v.literal(true)),
  replaces: v.exactOptional(v.union([id, v.picklist(['unused', 'lost'])])),
});

/** A blinded element with its check, or a plain point for fleets of format version 1. */
const element = v.pipe(
  binary(CHECKED_BYTES),
  v.check(({ length }) => length === CHECKED_BYTES || length === POINT, 'expected a blinded element'),
);

const owners: v.Schema<readonly UnreportedOwner[]> = v.array(
  v.strictObject({ scalar: binary(32), generation: v.int() }),
);

const conflict = v.strictObject({
  slot: id,
  kind: v.picklist(['passcode', 'recovery-code', 'passkey', 'contacts', 'secrets', 'key-history']),
  state: v.picklist(['missing', 'replaced']),
});

const reconciled: v.Schema<Reconciled> = v.strictObject({
  tokens: v.array(v.strictObject({ node: id, incarnation: v.int() })),
  conflicts: v.array(conflict),
});

export const pendingSchema = v.strictObject({
  deposit: v.exactOptional(deposit),
  attempt: v.exactOptional(
    v.strictObject({ generation: v.int(), digest: id, attempt: v.int(), element, blind: binary(32) }),
  ),
  confirmation: v.exactOptional(confirmed),
  spares: v.exactOptional(votes),
  withdrawals: v.exactOptional(withdrawals),
  reconciled: v.exactOptional(reconciled),
  untilMs: v.exactOptional(v.int()),
  resetHandle: v.exactOptional(v.string()),
  written: v.exactOptional(v.array(id)),
  begun: v.exactOptional(
    v.strictObject({
      before: v.exactOptional(v.int()),
      owners: v.exactOptional(owners),
      blind: v.exactOptional(binary(32)),
    }),
  ),
});

/**
 * Pending operations as release 0.1 saved them. Their deposit cannot be continued. If it has no votes, it was
 * never activated and is dropped. If it has votes, only the activation remains, which every operation
 * resends.
 */
export const unversionedPendingSchema: v.Schema<PendingOperations> = v.pipe(
  v.strictObject({ ...pendingSchema.entries, deposit: v.exactOptional(v.object(deposit.entries)) }),
  v.transform(
    ({ deposit: begun, ...rest }): PendingOperations =>
      begun?.votes ? { ...rest, deposit: { ...begun, told: true } } : rest,
  ),
);
