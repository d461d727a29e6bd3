/**
 * The withdrawals of spares that bind this member: those for which it has voted, and the certificates that it has seen
 * (docs/spec/spares.md). They are in a file of the core, where the server cannot hide them.
 */
import { decodeText, encodeText, signedStatement, withdrawals } from '#protocol/api';
import type { Fleet } from '#protocol/fleet';
import { acceptWithdrawal, recallWithdrawal } from '#protocol/member';
import * as v from '#protocol/schema';
import type { Signed, Verify } from '#protocol/statements';
import { mergeWithdrawals, type WithdrawalVotes } from '#protocol/votes';
import type { WithdrawalsFile } from './withdrawals-file.ts';

const saved = v.strictObject({ certificates: withdrawals, requests: v.array(signedStatement) });

export class KnownWithdrawals {
  readonly #fleet: Fleet;
  readonly #verify: Verify;
  readonly #file: WithdrawalsFile;
  #certificates: readonly WithdrawalVotes[];
  #requests: readonly Signed[];

  /** Loads the withdrawals from the file. Construct this before verifying any succession chain. */
  constructor(fleet: Fleet, verify: Verify, file: WithdrawalsFile) {
    this.#fleet = fleet;
    this.#verify = verify;
    this.#file = file;
    const text = file.read();
    const read = text === undefined ? undefined : decodeText(saved, text, 'the withdrawals');
    this.#certificates = mergeWithdrawals(fleet, verify, read?.certificates ?? []);
    this.#requests = read?.requests ?? [];
    for (const request of this.#requests) recallWithdrawal(fleet, verify, request);
  }

  /** Merges and saves the received certificates. @returns all certificates that this member knows */
  learn(received: readonly WithdrawalVotes[]): readonly WithdrawalVotes[] {
    const merged = mergeWithdrawals(this.#fleet, this.#verify, received, this.#certificates);
    if (merged !== this.#certificates) this.#save(merged, this.#requests);
    return merged;
  }

  /** @throws as `acceptWithdrawal` */
  accept(request: Signed): void {
    const requests = acceptWithdrawal(this.#fleet, this.#verify, request, this.#requests, this.#certificates);
    if (requests !== this.#requests) this.#save(this.#certificates, requests);
  }

  #save(certificates: readonly WithdrawalVotes[], requests: readonly Signed[]): void {
    this.#file.write(encodeText(saved, { certificates, requests: [...requests] }));
    this.#certificates = certificates;
    this.#requests = requests;
  }
}
