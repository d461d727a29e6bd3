/**
 * A client signs every request, for one account, one purpose and a short time
 * (src/protocol/quorum/verify-request.ts).
 */
import { beforeEach, describe, expect, it } from 'vitest';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import { reportEvents } from '../../../src/protocol/quorum/member/status.ts';
import type { SignedRequest } from '../../../src/protocol/quorum/requests.ts';
import { RECOVERY_CODE } from '../../../src/protocol/registration/slot.ts';
import { refusalOf } from '../../refusal.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { Bench, type BenchMember } from './bench.ts';

let bench: Bench;
let deal: Deal;
let a: BenchMember;

beforeEach(() => {
  bench = new Bench();
  deal = bench.deal(1);
  bench.activateEverywhere(deal);
  [a] = bench.members;
});

const request = (operation: 'status' | 'wait' | 'events' = 'status') =>
  bench.request(operation, deal.registration, 0, NO_ID);
const status = (requested: SignedRequest) => refusalOf(() => a.handle({ op: 'status', ...requested }));

describe('a member accepts a request', () => {
  it('only for the operation that the client signed', () => {
    expect(status(request())).toBe('accepted');
    expect(status(request('wait'))).toBe('malformed');
    expect(refusalOf(() => a.run(reportEvents(a.member, request('events'))))).toBe('accepted');
    expect(refusalOf(() => a.run(reportEvents(a.member, request())))).toBe('malformed');
  });

  it('only for the account and the recovery method that the access token names', () => {
    const { caller, request: signed } = request();
    expect(
      status({ caller: { ...caller, place: { ...caller.place, method: RECOVERY_CODE } }, request: signed }),
    ).toBe('pass-refused');
  });

  it('only with a signature by the client key that the access token names', () => {
    const { caller, request: signed } = request();
    const thief = bench.keys.make('a thief');
    const clientKey = { clientKey: thief.publicKey, clientKeyId: thief.id };
    expect(status({ caller: { ...caller, ...clientKey }, request: signed })).toBe('not-signed');
    expect(status({ caller, request: { ...signed, signature: new Uint8Array(64) } })).toBe('not-signed');
  });

  it('only within a minute after it was signed, and not if it is dated far ahead', () => {
    const old = request();
    bench.pass(60_000);
    expect(status(old)).toBe('request-expired');
    bench.pass(86_400_000);
    const early = request();
    bench.pass(-86_400_000);
    expect(status(early)).toBe('request-expired');
  });
});
