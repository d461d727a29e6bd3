/**
 * Who may write the counters of a token. A token has one owner at a time. A second process that opens the bank
 * replaces the owner object. The first process looks for its own owner object after every write, before it tells the
 * caller, and then refuses for good (`alarm`). PKCS#11 has no locks to do this with.
 */
import { randomBytes } from 'node:crypto';
import { equalBytes } from '../../../protocol/base/bytes.ts';
import { alarm } from '../../../protocol/base/errors.ts';
import { type Handle, HsmError, P11 } from '../pkcs11.ts';
import type { Created, Shelf } from './shelf.ts';

/** Who opens a bank. */
export interface Claim {
  /** 16 bytes that name this process in the token, for as long as it runs. */
  readonly owner?: Uint8Array;
  /** The last sequence that this process knows to be durable, if it opens the token again after losing it. */
  readonly knownSequence?: bigint;
  /** True if this process closed the bank on purpose, after all of its writes succeeded. */
  readonly resumes?: boolean;
}

/**
 * Whether the bank begins a new start when it is opened. It need not if it holds exactly what this process left there.
 * A new start would make the votes of running attempts invalid (quorum/member/rollback.ts, rule 2).
 */
export function needsStart({ knownSequence, resumes }: Claim, foundSequence: bigint): boolean {
  return resumes !== true || foundSequence !== knownSequence;
}

const TAKEN = 'another process took this token: this process counts no more guesses';

/**
 * Replaces any other owner.
 * @throws `alarm` if this process was the owner and was replaced. (Otherwise a node that reconnects would take the
 *   token from the standby that now owns its store.)
 */
export function takeOwnership(shelf: Shelf, bank: Uint8Array, { owner: nonce = randomBytes(16), knownSequence = 0n }: Claim): Created {
  const others = shelf.findAll('owner');
  const isOurs = others.some(({ whole }) => whole?.kind === 'owner' && equalBytes(whole.body.nonce, nonce));
  if (knownSequence > 0n && !isOurs) alarm(TAKEN);
  const owner = shelf.create(bank, 'owner', { nonce });
  for (const other of others) shelf.destroy(other.handle);
  return owner;
}

/** Call this before telling anybody about a write, and before destroying objects that a new owner may need. */
export function checkOwner(shelf: Shelf, owner: Created): void {
  if (!shelf.holds(owner)) alarm(TAKEN);
}

/** Destroys an object that nobody needs. After a crash SoftHSM may list an object and then not know its handle. */
export function sweep(shelf: Shelf, handle: Handle): void {
  try {
    shelf.destroy(handle);
  } catch (error) {
    if (!(error instanceof HsmError && error.returned === P11.CKR_OBJECT_HANDLE_INVALID)) throw error;
  }
}
