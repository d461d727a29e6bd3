/** A node in memory: the real rules of a member, with keys in plain variables in place of a token. */

import { fail, type Id, requireGlobal, systemRandom, toHex } from '#protocol/base';
import { answerWithShare, isSignedByPasskey, unsealShare } from '#protocol/client';
import { isProven } from '#protocol/curve';
import { holdsEquation } from '#protocol/ed25519';
import { type FleetNode, shareIndex } from '#protocol/fleet';
import {
  appendEvent,
  DeviceRateLimit,
  type Effect,
  type EffectKind,
  handleRequest,
  historyWithCancellations,
  type Member,
  type Reply,
  type ResultOf,
  type StatementRequest,
} from '#protocol/member';
import { coreOf, type Registration, shareContext } from '#protocol/registration';
import { keyId, publicKeyOf, signWithUnlock } from '#protocol/statements';
import { checkAssertion } from '#protocol/votes';
import { generateClientScalar } from '../../vault/login/client-key.ts';
import { MemoryMember, type TokenEffect } from './member.ts';

/** What all nodes of a fleet have in common. */
export type Surroundings = Omit<Member, 'self' | 'isProven'> & {
  /** Records a signature as valid, so that nobody spends time verifying it. */
  trust(publicKey: Uint8Array, bytes: Uint8Array, signature: Uint8Array): void;
};

export class MemoryNode extends MemoryMember {
  isUp = true;
  readonly #identity = generateClientScalar();
  readonly #sealing = generateClientScalar();
  readonly keys = { identityKey: publicKeyOf(this.#identity), sealingKey: publicKeyOf(this.#sealing) };
  readonly id: Id = keyId(this.keys.identityKey);
  readonly #surroundings: () => Surroundings;
  readonly #rateLimit = new DeviceRateLimit(() => this.#surroundings().now.steadyMs);
  readonly #countedMs = new Map<Id, number>();
  /** The nonces for passkeys, each with the element that used it up. */
  readonly #nonces = new Map<string, Id | undefined>();

  constructor(surroundings: () => Surroundings) {
    super();
    // Check for these globals early: the fleet's `fetch` uses them, and without them all nodes would seem to be
    // down.
    for (const name of ['Response', 'Headers'])
      requireGlobal(name, 'for Jest, see docs/integrate/testing.md');
    this.#surroundings = surroundings;
  }

  get member(): Member {
    return { ...this.#surroundings(), self: this.id, isProven };
  }

  /** @param peersSynced how many other nodes are up. This node has all their records. */
  handle(request: StatementRequest, peersSynced: number): Reply {
    const self = { sequence: this.sequence, membership: 'full', peersSynced, merged: true } as const;
    return this.run(handleRequest(this.member, request, self));
  }

  protected conditions(slot: Id) {
    const sinceCountedMs = this.member.now.steadyMs - (this.#countedMs.get(slot) ?? 0);
    return { membership: 'full', sinceCountedMs, hasRoom: true } as const;
  }

  protected override perform(effect: Effect): ResultOf<EffectKind> {
    const { now } = this.#surroundings();
    if (effect.kind === 'commit' && effect.counters.tried !== this.counters.get(effect.slot)?.tried)
      this.#countedMs.set(effect.slot, now.steadyMs);
    if (effect.kind === 'history') {
      const record = this.records.get(effect.slot);
      return record === undefined ? [] : historyWithCancellations(record);
    }
    if (effect.kind !== 'save') return super.perform(effect);
    const { slot, record, event } = effect;
    const before = this.records.get(slot)?.history ?? [];
    const history = event ? appendEvent(before, event, now.wallMs, record) : before;
    return super.perform({ ...effect, record: { ...record, history } });
  }

  protected useToken(effect: TokenEffect): ResultOf<EffectKind> {
    switch (effect.kind) {
      case 'sign': {
        const signature = signWithUnlock(this.#identity, effect.bytes);
        this.#surroundings().trust(this.keys.identityKey, effect.bytes, signature);
        return signature;
      }
      case 'open':
        return this.#share(effect.registration) !== undefined;
      case 'evaluate': {
        const share = this.#share(effect.registration) ?? fail('share-refused', 'the share does not open');
        return answerWithShare(share, effect.element);
      }
      case 'rateLimit':
        return this.#rateLimit.take(effect.slot, effect.device);
      case 'nonce': {
        const nonce = systemRandom(32);
        this.#nonces.set(toHex(nonce), undefined);
        return nonce;
      }
      case 'spend':
        return this.#spend(toHex(effect.nonce), effect.element);
      case 'verify': {
        const { credential, assertion, challenge } = effect;
        return checkAssertion(credential, assertion, challenge, (signed) =>
          isSignedByPasskey(credential.publicKey, signed, assertion.signature, holdsEquation),
        );
      }
    }
  }

  #spend(nonce: string, element: Id): ResultOf<'spend'> {
    const usedFor = this.#nonces.get(nonce);
    if (usedFor === element) return 'again';
    if (usedFor !== undefined || !this.#nonces.has(nonce)) return 'refused';
    this.#nonces.set(nonce, element);
    return 'first';
  }

  #share(registration: Registration) {
    const { fleet } = this.#surroundings();
    const position = shareIndex(fleet, this.id) - 1;
    const sealed = registration.shares[position];
    if (sealed === undefined || 'hash' in sealed) return undefined;
    const node = fleet.nodes[position] as FleetNode;
    const context = shareContext(fleet, node, sealed.ephemeralKey, coreOf(registration));
    return unsealShare(sealed, this.#sealing, context);
  }
}
