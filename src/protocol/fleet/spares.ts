/** Which token of a member is active, and which is its spare. */
import type { Id } from '../base/bytes.ts';
import type { Message } from '../statements/message.ts';
import type { Signed } from '../statements/signed.ts';

export interface Spare extends Message<'node/spare'> {
  readonly signed: Signed;
  /** How many spares the member has withdrawn before, if any. Set only when read from a succession file. */
  readonly withdrawals?: number;
}

/** By node id. Members without a known spare are missing. */
export type Spares = ReadonlyMap<Id, Spare>;
