/**
 * Members on a bench: each has a token and a store in memory, and runs effect by effect, without network,
 * time or faults. Use it for rules that a single request shows. Rules that need schedules belong in
 * test/simulation.
 */

import { MemoryMember, type TokenEffect } from '../../../src/client/platforms/testing/member.ts';
import { decrease } from '../../../src/hsm/counters/entry.ts';
import { type Id, idToBytes, NO_ID } from '../../../src/protocol/base/bytes.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { type Fleet, makeFleet } from '../../../src/protocol/fleet/fleet.ts';
import type { ProvenElement } from '../../../src/protocol/oprf/checked.ts';
import { NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import type {
  Effect,
  EffectKind,
  Machine,
  Membership,
  ResultOf,
} from '../../../src/protocol/quorum/effects.ts';
import { learn } from '../../../src/protocol/quorum/member/catch-up.ts';
import { handleRequest, type StatementRequest } from '../../../src/protocol/quorum/member/handler.ts';
import type {
  Cancelled,
  EventKind,
  Moment,
  Proof,
  ProvenRegistration,
} from '../../../src/protocol/quorum/record.ts';
import { isRefusal, type Member, type Reply } from '../../../src/protocol/quorum/requests.ts';
import { DEFAULT_COOLING_OFF } from '../../../src/protocol/registration/policy.ts';
import {
  accountId,
  PASSCODE,
  type RecoveryMethodId,
  type SlotAddress,
} from '../../../src/protocol/registration/slot.ts';
import type { Message, Operation } from '../../../src/protocol/statements/message.ts';
import { hash, type Signed, signMessage } from '../../../src/protocol/statements/signed.ts';
import { type Deal, Keys, type SigningKey, Vault } from '../../simulation/cryptography.ts';

const PLACE: SlotAddress = {
  tenant: 'tenant',
  account: accountId('bench', 'issuer', 'ada'),
  method: PASSCODE,
};
const NOW_MS = 1_800_000_000_000;
/** An element with this byte is not proven. */
export const BAD = 0xbd;

export class BenchMember extends MemoryMember {
  readonly bench: Bench;
  readonly key: SigningKey;
  readonly position: number;
  merged = true;
  hasRoom = true;
  opensShares = true;
  membership: Membership = 'full';
  readmission: Member['readmission'];
  /** Time since the last counted guess. The test sets it. */
  sinceCountedMs = 0;
  /** How long a device may not guess at a recovery code. */
  paceMs = 0;
  /** Whose limit the last guess at a recovery code counted against. */
  paced: Id = NO_ID;
  /** What the verifier says of assertions. */
  verdict: ResultOf<'verify'> = { signCount: 0 };
  /** Over which challenge it was asked to verify the last one. */
  challenge: Uint8Array = new Uint8Array();
  /** What becomes of the nonce in them. */
  spent: ResultOf<'spend'> = 'first';
  spentNonce: Uint8Array | undefined;
  /** The events of the account's feed, in order. */
  events: EventKind[] = [];
  /** Those of them that have no time. */
  lateEvents: EventKind[] = [];
  /** The kinds of effects since the last request, in order. */
  did: Effect['kind'][] = [];

  constructor(bench: Bench, key: SigningKey, position: number) {
    super();
    this.bench = bench;
    this.key = key;
    this.position = position;
  }

  get member(): Member {
    const {
      fleet,
      elsewhere,
      tenantKeys,
      keys,
      now,
      began,
      guessDelaysMs,
      coolingOff,
      accountsMax,
      lockDelayMs,
    } = this.bench;
    const isProven = (element: Uint8Array): element is ProvenElement => element[0] !== BAD;
    return {
      fleet,
      elsewhere,
      tenantKeys,
      self: this.key.id,
      verify: keys.verify,
      isProven,
      now,
      began,
      guessDelaysMs,
      coolingOff,
      accountsMax,
      lockDelayMs,
      ...(this.readmission && { readmission: this.readmission }),
    };
  }

  handle(request: StatementRequest, peersSynced = 0): Reply {
    return this.run(
      handleRequest(this.member, request, {
        sequence: this.sequence,
        membership: this.membership,
        peersSynced,
        merged: this.merged,
      }),
    );
  }

  learn(proof: Proof): void {
    this.run(learn(this.member, proof));
  }

  /** Whether the last request made anything durable. */
  get changed(): boolean {
    return this.did.some((kind) => kind === 'commit' || kind === 'save' || kind === 'saveEvidence');
  }

  override run<T>(machine: Machine<T>): T {
    this.did = [];
    return super.run(machine);
  }

  protected override perform(effect: Effect): ResultOf<EffectKind> {
    this.did.push(effect.kind);
    if (effect.kind === 'save' && effect.event !== undefined) this.events.push(effect.event.kind);
    if (effect.kind === 'save' && effect.event?.isLate) this.lateEvents.push(effect.event.kind);
    const lowered =
      effect.kind === 'commit' && decrease(this.counters.get(effect.slot) ?? NEW_COUNTERS, effect.counters);
    if (lowered) throw new Error(`a real token refuses this change of ${lowered}`);
    return super.perform(effect);
  }

  protected conditions() {
    const { membership, sinceCountedMs, hasRoom } = this;
    return { membership, sinceCountedMs, hasRoom };
  }

  protected useToken(effect: TokenEffect): ResultOf<EffectKind> {
    const { vault } = this.bench;
    switch (effect.kind) {
      case 'rateLimit':
        this.paced = effect.device;
        return this.paceMs;
      case 'nonce':
        return idToBytes(this.key.id);
      case 'spend':
        this.spentNonce = effect.nonce;
        return this.spent;
      case 'verify':
        this.challenge = effect.challenge;
        return this.verdict;
      case 'open': {
        const share = effect.registration.shares[this.position];
        return (
          this.opensShares &&
          share !== undefined &&
          !('hash' in share) &&
          vault.shareOf(share.ephemeralKey, this.position) !== undefined
        );
      }
      case 'evaluate':
        return vault.evaluate(effect.registration.digest, this.position, effect.element);
      case 'sign':
        return this.key.sign(effect.bytes);
    }
  }
}

export class Bench {
  readonly keys = new Keys();
  readonly fleet: Fleet;
  readonly vault: Vault;
  readonly members: readonly [BenchMember, BenchMember, BenchMember];
  now: Moment = { wallMs: NOW_MS, run: 'bench', steadyMs: 0 };
  readonly began = this.now;

  elsewhere: readonly Fleet[] = [];
  tenantKeys: readonly Uint8Array[] = [];
  guessDelaysMs: readonly number[] = [];
  coolingOff: Member['coolingOff'] = { ...DEFAULT_COOLING_OFF, maxSeconds: 86_400 };
  accountsMax: number | undefined;
  lockDelayMs = 0;
  readonly #client = this.keys.make('client');
  #nonces = 0;

  /** Lets time pass on both clocks. */
  pass(ms: number): void {
    const { wallMs, run, steadyMs } = this.now;
    this.now = { wallMs: wallMs + ms, run, steadyMs: steadyMs + ms };
  }

  /** Somebody sets the wall clock. */
  setClock(ms: number): void {
    this.now = { ...this.now, wallMs: this.now.wallMs + ms };
  }

  constructor() {
    const identities = [0, 1, 2].map((i) => this.keys.make(`identity ${i}`));
    const sealing = [0, 1, 2].map((i) => this.keys.make(`sealing ${i}`).publicKey);
    this.fleet = makeFleet(
      'bench',
      2,
      2,
      identities.map(({ publicKey }, i) => ({
        identityKey: publicKey,
        sealingKey: sealing[i] as Uint8Array,
      })),
    );
    this.vault = new Vault(this.fleet, this.keys);
    const [a, b, c] = identities.map((key, i) => new BenchMember(this, key, i));
    this.members = [a as BenchMember, b as BenchMember, c as BenchMember];
  }

  deal(
    generation: number,
    tombstone = false,
    other: {
      readonly by?: string;
      readonly method?: RecoveryMethodId;
      readonly waits?: number;
      readonly guesses?: number;
      readonly graceSeconds?: number;
      readonly credential?: Uint8Array;
      /** Of another account. */
      readonly place?: Partial<SlotAddress>;
    } = {},
  ): Deal {
    const {
      by = 'ada',
      method = PASSCODE,
      waits = 60,
      guesses = 3,
      graceSeconds = 0,
      credential,
      place,
    } = other;
    const policy = { guesses, coolingOffSeconds: waits, graceSeconds };
    return this.vault.deal({
      by,
      device: 'phone',
      place: { ...PLACE, ...place, method },
      generation,
      passcode: '135790',
      tombstone,
      policy,
      authorised: true,
      ...(credential && { credential }),
    });
  }

  /** A client's signed request, with the client that makes it. */
  request(
    operation: Operation,
    { slot, generation, digest, core }: Deal['registration'],
    attempt: number,
    body: Id,
  ) {
    this.#nonces += 1;
    const nonce = new Uint8Array(32).fill(this.#nonces);
    const fields = {
      operation,
      fleet: this.fleet.id,
      signer: this.#client.id,
      slot,
      generation,
      digest,
      attempt,
      body,
      nonce,
    };
    const request = signMessage(
      'client/request',
      { ...fields, expiry: BigInt(Math.floor(this.now.wallMs / 1000) + 60) },
      this.#client.sign,
    );
    const caller = {
      place: core.place,
      clientKey: this.#client.publicKey,
      clientKeyId: this.#client.id,
      accessToken: new Secret('pass'),
    };
    return { caller, request };
  }

  register({ registration }: Deal, approval?: Signed): StatementRequest {
    const { digest } = registration;
    const authorised = this.request('register', registration, 0, digest);
    return { op: 'register-vote', ...authorised, registration, ...(approval && { approval }) };
  }

  /** The old deal's owner key approves that the next one replaces it. */
  replacing(next: Deal, old: Deal): Signed {
    const { slot, generation, digest } = next.registration;
    const fields = { fleet: this.fleet.id, signer: old.owner.id, slot, generation, digest };
    return signMessage('owner/approve', fields, old.owner.sign);
  }

  attempt(
    op: 'attempt-vote',
    deal: Deal,
    attempt: number,
    element: Uint8Array,
    shown?: readonly Signed[],
  ): StatementRequest;
  attempt(
    op: 'answer',
    deal: Deal,
    attempt: number,
    element: Uint8Array,
    votes: readonly Signed[],
  ): StatementRequest;
  attempt(
    op: 'attempt-vote' | 'answer',
    { registration }: Deal,
    attempt: number,
    element: Uint8Array,
    given: readonly Signed[] = [],
  ): StatementRequest {
    const authorised = this.request('attempt', registration, attempt, hash(element));
    return op === 'answer'
      ? { op, ...authorised, element, votes: given }
      : { op, ...authorised, element, shown: given };
  }

  /** The first two members vote for it, and its dealer activates it. No member has it yet. */
  certify(deal: Deal, approval?: Signed): ProvenRegistration {
    const [a, b] = this.members;
    const votes = [a, b].map((member) => accepted(member.handle(this.register(deal, approval))));
    return this.activated(deal, votes);
  }

  /** Its dealer activates it with these votes. */
  activated(deal: Deal, votes: readonly Signed[]): ProvenRegistration {
    const { slot, generation, digest, bytes } = deal.registration;
    const fields = { fleet: this.fleet.id, signer: deal.unlock.id, slot, generation, digest };
    return {
      registration: bytes,
      votes,
      activation: signMessage('unlock/activate', fields, deal.unlock.sign),
    };
  }

  /** Activates it at all members. */
  activateEverywhere(deal: Deal, approval?: Signed): ProvenRegistration {
    const activeRegistration = this.certify(deal, approval);
    for (const member of this.members) accepted(member.handle({ op: 'activate', activeRegistration }));
    return activeRegistration;
  }

  /** The given members' votes for one guess. */
  votes(
    deal: Deal,
    attempt: number,
    element: Uint8Array,
    members: readonly BenchMember[],
  ): readonly Signed[] {
    return members.map((member) =>
      accepted(member.handle(this.attempt('attempt-vote', deal, attempt, element))),
    );
  }

  /** These members certify the guess and answer it, so the number is settled there. */
  guess(
    deal: Deal,
    attempt: number,
    element: Uint8Array,
    members: readonly BenchMember[],
  ): readonly Signed[] {
    const votes = this.votes(deal, attempt, element, members);
    for (const member of members)
      accepted(member.handle(this.attempt('answer', deal, attempt, element, votes)));
    return votes;
  }

  /** The owner cancels an announced registration, with the key of an active one. */
  cancelling(to: Deal, by: Deal, key: SigningKey = by.owner): Cancelled {
    const { slot, generation, digest } = to.registration;
    const fields = {
      fleet: this.fleet.id,
      signer: key.id,
      slot,
      generation,
      digest,
      bySlot: by.registration.slot,
    };
    return { by: by.registration.core.place, cancel: signMessage('unlock/cancel', fields, key.sign) };
  }

  /** The signed statuses of the slot at these members. */
  statuses({ registration }: Deal, members: readonly BenchMember[]): readonly Signed[] {
    const about = { ...registration, generation: 0, digest: NO_ID };
    return members.map((member) =>
      accepted(member.handle({ op: 'status', ...this.request('status', about, 0, NO_ID) })),
    );
  }

  confirm(
    { registration, unlock }: Deal,
    attempt: number,
    votes: readonly Signed[],
    acks?: readonly Signed[],
  ): StatementRequest {
    const { slot, generation, digest } = registration;
    const fields: Message<'unlock/confirm'> = {
      fleet: this.fleet.id,
      signer: unlock.id,
      slot,
      generation,
      digest,
      attempt,
    };
    return {
      op: 'confirm',
      confirmed: {
        confirm: signMessage('unlock/confirm', fields, unlock.sign),
        votes,
        ...(acks && { acks }),
      },
    };
  }
}

/** The signed statement in the answer. A refusal fails the test and is shown. */
export function accepted(answer: Reply): Signed {
  if (isRefusal(answer)) throw new Error(`refused: ${answer.refused}, ${answer.message}`);
  return answer;
}
