/** Makes one node's token do the work of recoveries, without store, network and protocol. */
import { randomBytes } from 'node:crypto';
import { openToken, type Token } from '../../src/hsm/pkcs11/token.ts';
import { type Id, toHex } from '../../src/protocol/base/bytes.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { type Counters, NEW_COUNTERS } from '../../src/protocol/quorum/counters.ts';
import type { SealedShare } from '../../src/protocol/registration/sealed-share.ts';
import { serve } from './child.ts';
import { type LoadResult, load } from './load.ts';
import { recoverOnce } from './recovery-work.ts';

export interface TokenWork {
  readonly module: string;
  readonly label: string;
  readonly pin: string;
  readonly sessions: number;
  readonly sealed: SealedShare;
  readonly context: Uint8Array;
  readonly publicShare: Uint8Array;
  readonly element: Uint8Array;
}

let token: Token;
let work: TokenWork;

serve({
  open: async (given: TokenWork): Promise<void> => {
    work = given;
    const { module, label, pin, sessions } = given;
    token = await openToken({ module, label, pin: new Secret(pin), workers: sessions });
    if (!(await token.open(given.sealed, given.context, given.publicShare)))
      throw new Error('the share does not open');
  },
  run: ({ inFlight, durationMs }: { inFlight: number; durationMs: number }): Promise<LoadResult> => {
    const accounts = Array.from({ length: inFlight }, () => ({
      slot: toHex(randomBytes(32)) as Id,
      counters: { ...NEW_COUNTERS, voted: 1, active: 1 } as Counters,
    }));
    return load(
      inFlight,
      (worker) => async () => {
        const account = accounts[worker] as (typeof accounts)[number];
        account.counters = await recoverOnce(token, work, work.element, account.slot, account.counters);
      },
      durationMs,
    );
  },
  close: () => token.close(),
});
