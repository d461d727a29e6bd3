/**
 * Slots. An account may have several recovery methods, and each has a slot with its own key, shares and
 * counters. So a locked passcode does not affect the recovery code.
 *
 *   account id = SHA-256( u8 length | "holdfast/v1/account" | text namespace | text issuer | text subject )
 *   slot id    = SHA-256( u8 length | "holdfast/v1/slot" | text tenant | 32 account id | u8 kind | bytes name )
 */
import { concatBytes, type Id } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import { LruCache } from '../base/lru-cache.ts';
import { bytes, choice, domainTag, id, struct, text } from '../statements/field.ts';
import { hash } from '../statements/signed.ts';

/** The position in this list is the encoded value, on which slot ids depend. Never reorder it. */
const kind = choice('passcode', 'recovery-code', 'passkey', 'contacts', 'secrets', 'key-history');
export type MethodKind = ReturnType<(typeof kind)['read']>;

/**
 * `name` tells passkeys apart: it is one byte, the index among those of the account. It is empty for the
 * other kinds.
 */
export const recoveryMethodId = struct({ kind, name: bytes(32) });
/** A recovery method of an account: `PASSCODE`, `RECOVERY_CODE`, or one of its passkeys. */
export type RecoveryMethodId = ReturnType<(typeof recoveryMethodId)['read']>;

/**
 * How many passkeys an account has at most. Each of these slots permanently takes up space in every token. The slot
 * of a removed passkey is reused.
 */
export const PASSKEYS_MAX = 8;

/**
 * Checks the name of a recovery method. An account has a few passkeys, and one slot of each other kind.
 * If any name were accepted, somebody with one login could make any number of slots, and so fill every token
 * for good.
 * @throws `malformed`
 */
export function checkMethod({ kind, name }: RecoveryMethodId): void {
  const expected = kind === 'passkey' ? 1 : 0;
  if (name.length !== expected)
    fail('malformed', `the name of a ${kind} has ${expected} bytes`, { got: name.length });
  const [index = 0] = name;
  if (index >= PASSKEYS_MAX)
    fail('malformed', `an account has ${PASSKEYS_MAX} places for passkeys, from 0`, { got: index });
}

/** The recovery method with a passcode. It allows ten guesses, and then it is locked for good. */
export const PASSCODE: RecoveryMethodId = { kind: 'passcode', name: new Uint8Array() };
/** The recovery method with a recovery code. Nobody can guess the code, so it is never locked. */
export const RECOVERY_CODE: RecoveryMethodId = { kind: 'recovery-code', name: new Uint8Array() };

/** The recovery method with the help of recovery contacts. Nodes answer there only after a waiting time. */
export const CONTACTS: RecoveryMethodId = { kind: 'contacts', name: new Uint8Array() };
/**
 * The slot with the app's own secrets. It cannot recover the key, but is moved and deleted like a recovery
 * method.
 */
export const SECRETS: RecoveryMethodId = { kind: 'secrets', name: new Uint8Array() };
/**
 * The slot with the account's earlier backup keys. It is not among `ALL_METHODS`, and its keys cannot approve or
 * cancel changes: clients that do not know it must be able to delete an account.
 */
export const KEY_HISTORY: RecoveryMethodId = { kind: 'key-history', name: new Uint8Array() };

/** Tells whether a slot only carries data. Nodes answer no guess there. */
export const isDataSlot = ({ kind }: RecoveryMethodId): boolean =>
  kind === 'secrets' || kind === 'key-history';

/** The recovery methods that a person types. Only these can be registered without the owner key. */
export const TYPED_METHODS: readonly RecoveryMethodId[] = [PASSCODE, RECOVERY_CODE];

/** The recovery methods for passkeys. */
export const PASSKEYS: readonly RecoveryMethodId[] = Array.from({ length: PASSKEYS_MAX }, (_, i) => ({
  kind: 'passkey',
  name: Uint8Array.of(i),
}));

/** All recovery methods that an account can have, and `SECRETS`. The account alone determines their slots. */
export const ALL_METHODS: readonly RecoveryMethodId[] = [...TYPED_METHODS, ...PASSKEYS, CONTACTS, SECRETS];

/**
 * The address of a slot: tenant, account and recovery method. A tenant is the organisation whose account
 * service issues the access tokens.
 */
export const slotAddress = struct({ tenant: text(64), account: id, method: recoveryMethodId });
export type SlotAddress = ReturnType<(typeof slotAddress)['read']>;

function tagged(domain: string, body: Uint8Array): Id {
  return hash(concatBytes(domainTag(domain), body));
}

const identity = struct({ namespace: text(255), issuer: text(255), subject: text(255) });

/** Google's ID tokens spell their issuer in two ways. Both must lead to one account. */
export function canonicalIssuer(iss: string): string {
  return iss === 'accounts.google.com' ? `https://${iss}` : iss;
}

export function accountId(namespace: string, issuer: string, subject: string): Id {
  return tagged('holdfast/v1/account', identity.write({ namespace, issuer, subject }));
}

/** Caches slot ids, because a node needs each a dozen times for one request. */
const slotIds = new LruCache<string, Id>(1024);

export function slotId(address: SlotAddress): Id {
  // Only the last part, the tenant, can contain a space. So no two addresses have the same cache key.
  const name = `${address.account} ${address.method.kind} ${address.method.name.join()} ${address.tenant}`;
  return slotIds.get(name, () => tagged('holdfast/v1/slot', slotAddress.write(address)));
}
