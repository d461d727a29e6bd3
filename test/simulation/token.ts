/** A token. What it holds survives every process unless it is put back. */

import { reservedSlots } from '../../src/node/core/counters/token-limits.ts';
import type { MemberDependencies } from '../../src/node/core/member/dependencies.ts';
import { type Id, toHex } from '../../src/protocol/base/bytes.ts';
import { fail } from '../../src/protocol/base/errors.ts';
import { type Counters, NEW_COUNTERS } from '../../src/protocol/quorum/counters.ts';
import { typeOf } from './checks.ts';
import type { Life } from './life.ts';
import type { Node } from './node.ts';
import type { Simulation } from './simulation.ts';

export class Token {
  counters = new Map<Id, Counters>();
  sequence = 0n;
  /** What it held when the others last vouched for it, until they do so again. */
  unvouched: bigint | undefined;
  quarantined = false;
  /** The latest act that readmitted the member. */
  readmitted = 0;

  copy(): Token {
    const { counters, sequence, unvouched, quarantined, readmitted } = this;
    return Object.assign(new Token(), {
      counters: new Map(counters),
      sequence,
      unvouched,
      quarantined,
      readmitted,
    });
  }

  /**
   * The counters are on a disk, which is as it was when the token had this older state. The token knows that
   * it has counted since then.
   */
  forget({ counters, sequence }: Pick<Token, 'counters' | 'sequence'>): void {
    this.quarantined ||= sequence !== this.sequence;
    this.counters = new Map(counters);
  }

  of(slot: Id): Counters {
    return this.counters.get(slot) ?? NEW_COUNTERS;
  }

  /**
   * Raises the epoch, the upper half of the sequence, with a random part as the real token does (token/bank).
   * Two starts with one epoch differ by it.
   */
  raise(above: bigint, part: number): bigint {
    const latest = above > this.sequence ? above : this.sequence;
    this.sequence = (((latest >> 32n) + 1n) << 32n) | BigInt(part);
    return this.sequence;
  }
}

/** The token as a process uses it. */
export function tokenPort(
  { checks, eventLog, vault, world, machines }: Simulation,
  node: Node,
  life: Life,
): MemberDependencies['token'] {
  const { token } = node;
  const found = token.sequence;
  const vouched = (machines.remembersVouched ? token.unvouched : undefined) ?? found;
  token.unvouched = vouched;
  const start = (above: bigint) => {
    node.started = token.raise(above, world.chance.between(0, 0x7fff_ffff));
    return node.started;
  };
  start(0n);
  const shareOf = (ephemeralKey: Uint8Array) => vault.shareOf(ephemeralKey, node.position);
  const reserved = reservedSlots(node.fleet);
  /** The slots that each census has not been told of yet. */
  const censuses = new Map<Id, Set<Id>>();
  return {
    sign: (bytes) =>
      life.port('sign', () => {
        checks.signed(node.id, bytes);
        if (typeOf(bytes) === 'node/attempt-vote') node.keepStart();
        return node.key.sign(bytes);
      }),
    tag: (bytes) => life.port('tag', () => node.key.sign(bytes).subarray(0, 32)),
    open: (share) => life.port('open', () => shareOf(share.ephemeralKey) !== undefined),
    evaluate: (share, _, element) =>
      life.port('evaluate', () => {
        const digest = shareOf(share.ephemeralKey) ?? fail('share-refused', 'the share is of another token');
        eventLog.tell(
          node.name,
          () => `answers a guess at ${vault.nameOf(digest)}: ${vault.passcodeOf(element) ?? toHex(element)}`,
        );
        return vault.evaluate(digest, node.position, element);
      }),
    counters: {
      // Every process reads the reserved slots at its start. No seed spends a draw on that.
      read: (slot) =>
        reserved.includes(slot) ? Promise.resolve(token.of(slot)) : life.port('read', () => token.of(slot)),
      commit: (slot, counters) =>
        life.port('commit', () => {
          checks.committed(node.name, token.of(slot), counters);
          token.sequence += 1n;
          token.counters.set(slot, counters);
          eventLog.tell(node.name, () => `token: ${spell(counters)}`);
          return token.sequence;
        }),
      get sequence() {
        return token.sequence;
      },
      foundSequence: found,
      vouchedSequence: vouched,
      vouch: () =>
        life.port('vouch', () => {
          token.unvouched = undefined;
        }),
      get quarantined() {
        return token.quarantined;
      },
      quarantine: () =>
        life.port('quarantine', () => {
          token.quarantined = true;
        }),
      endQuarantine: () =>
        life.port('end quarantine', () => {
          token.quarantined = false;
        }),
      beginCensus: (census) =>
        life.port('begin census', () => void censuses.set(census, new Set(token.counters.keys()))),
      list: (census, slots) =>
        life.port('list', () => {
          for (const slot of slots) censuses.get(census)?.delete(slot);
          return slots.map((slot) => token.of(slot));
        }),
      unlisted: (census) =>
        life.port('unlisted', () => {
          const rest = [...(censuses.get(census) ?? [])].map((slot) => token.of(slot));
          const voted = Math.max(0, ...rest.map((counters) => counters.voted));
          return { voted, active: rest.filter(({ active }) => active > 0).length };
        }),
      get readmitted() {
        return token.readmitted;
      },
      readmit: (entry, lifts) =>
        life.port('readmit', () => {
          if (entry <= token.readmitted) return;
          token.readmitted = entry;
          token.quarantined &&= !lifts;
        }),
      restart: (above) => life.port('restart', () => start(above)),
      hasRoom: true,
      get slots() {
        return token.counters.size;
      },
    },
  };
}

export function spell({ voted, active, tried, cleared, locked }: Counters): string {
  return `voted ${voted}, active ${active}, tried ${tried}, cleared ${cleared}${locked ? ', locked' : ''}`;
}
