/**
 * The order by which the tenant resets an account that somebody else registered (docs/spec/protocol.md, "The tenant
 * resets an account"). It is a string with one JSON statement per line. Two people each sign one statement for
 * every fleet, and the owner of the account presents all of them.
 */

import { bech32m } from '@scure/base';
import type { Id } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import type { Secret } from '../base/secret.ts';
import type { FleetEntry } from '../fleet/entry.ts';
import type { Owner } from '../quorum/client/effects.ts';
import { isKeyOrSecret, type KeyOrSecret } from '../registration/backup-key.ts';
import { ownerScalar } from '../registration/owner-key.ts';
import { accountId, PASSCODE, slotId } from '../registration/slot.ts';
import { publicKeyOf, signWithUnlock } from '../registration/unlock.ts';
import { decodeMessage } from '../statements/message.ts';
import { keyId, type Signed, signMessage } from '../statements/signed.ts';
import { decodeText, encodeJson } from './json.ts';
import { signedStatement } from './values.ts';

const CLAIM = 'claim';

/**
 * Encodes the public owner key as a string (a claim), which the tenant's staff put into a reset order.
 * @param owner the backup key to which the account is to be given, or its owner key
 * @returns `claim1...`, in bech32m (BIP 350) to catch typing errors
 */
export function claimOf(owner: Owner | KeyOrSecret): string {
  return bech32m.encodeFromBytes(
    CLAIM,
    isKeyOrSecret(owner) ? publicKeyOf(ownerScalar(owner)) : owner.publicKey,
  );
}

/** @returns the key that the claim names, 33 bytes @throws `malformed` */
export function readClaim(text: string): Uint8Array {
  const { prefix, bytes } = bech32m.decodeUnsafe(text.trim()) ? bech32m.decodeToBytes(text.trim()) : {};
  if (prefix === CLAIM && bytes?.length === 33) return bytes;
  return fail('malformed', `the claim is mistyped: expected ${CLAIM}1..., as holdfast key --claim prints it`);
}

interface ResetParameters {
  readonly tenant: string;
  readonly issuer: string;
  readonly user: string;
  /** The key that `readClaim` returned. */
  readonly owner: Uint8Array;
  /** The deadline for announcing the reset, in seconds since 1970. */
  readonly until: number;
}

/** Signs the statements of one person. @param key the scalar of that person's key, 32 bytes */
export function signReset(
  { namespace, fleets }: FleetEntry,
  { tenant, issuer, user, owner, until }: ResetParameters,
  key: Secret<Uint8Array>,
): string {
  const slot = slotId({ tenant, account: accountId(namespace, issuer, user), method: PASSCODE });
  const sign = (bytes: Uint8Array) => signWithUnlock(key, bytes);
  const says = { signer: keyId(publicKeyOf(key)), slot, owner, until: BigInt(until) };
  const lines = fleets
    .filter(({ state }) => state !== 'retired')
    .map(({ fleet }) => signMessage('tenant/free', { ...says, fleet: fleet.id }, sign))
    .map((signed) => `${JSON.stringify(encodeJson(signedStatement, signed))}\n`);
  return lines.join('');
}

/** The order by which two people of the tenant reset an account. */
export interface ResetOrder {
  /**
   * Selects the statements for one fleet.
   * @param fleet the id of the fleet
   * @returns the option `resetOrder` of `deposit` and `remove`
   * @throws `not-allowed` unless two people signed for this fleet, because no node would accept it
   */
  statementsFor(fleet: Id): readonly Signed[];
}

/**
 * Parses a reset order.
 * @param text what `holdfast tenant reset` printed for each of the two people
 * @returns the order, for all fleets
 * @throws `malformed`
 * @example
 * const order = parseResetOrder(text);
 */
export function parseResetOrder(text: string): ResetOrder {
  const all = text
    .split('\n')
    .filter((line) => line.trim() !== '')
    .map((line) => decodeText(signedStatement, line, "a line of the tenant's signed order"));
  return {
    statementsFor(fleet) {
      const own = all.filter(({ bytes }) => decodeMessage('tenant/free', bytes).fleet === fleet);
      const signed = new Set(own.map(({ bytes }) => decodeMessage('tenant/free', bytes).signer)).size;
      return signed > 1
        ? own
        : fail('not-allowed', 'two people of your organisation must sign it for this fleet', { signed });
    },
  };
}
