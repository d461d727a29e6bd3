/** The fleets of a scenario as devices see them: the first one, and the one that succeeds it. */
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { openToken } from '../../src/hsm/pkcs11/token.ts';
import { toHex } from '../../src/protocol/base/bytes.ts';
import type { FleetEntry } from '../../src/protocol/fleet/entry.ts';
import type { Proof } from '../../src/protocol/quorum/record.ts';
import { decodeMessage } from '../../src/protocol/statements/message.ts';
import { TestFleet } from '../node/fleet.ts';
import { entryOf, type SparedFleet, untilVoting } from '../node/snapshot/spared-fleet.ts';

export const POLL = { timeout: 90_000, interval: 200 };
/** The delay of a guess after wrong ones. A scenario has few, so they add up to less than its days. */
export const DELAY_MS = 300_000;
export const NEXT_LABELS = ['next-0', 'next-1', 'next-2'];

export class Service {
  readonly first: TestFleet;
  entry: FleetEntry;
  next: TestFleet | undefined;

  constructor({ first, entry }: SparedFleet) {
    this.first = first;
    this.entry = entry;
  }

  get fleets(): readonly TestFleet[] {
    return this.next ? [this.first, this.next] : [this.first];
  }

  pass(ms: number): void {
    for (const nodes of this.fleets) nodes.laterMs += ms;
  }

  async beginNext(): Promise<void> {
    const { first } = this;
    const keys: (readonly [string, string])[] = [];
    for (const label of NEXT_LABELS) {
      const { identityKey, sealingKey, close } = await openToken({ ...first.config(label), workers: 1 });
      await close();
      keys.push([toHex(identityKey), toHex(sealingKey)]);
    }
    const next = TestFleet.of({ ...first.state, folder: join(first.state.folder, 'next'), quorum: 2, keys });
    next.laterMs = first.laterMs;
    next.labelOf = (site) => NEXT_LABELS[site]!;
    next.partsOf = async () => ({
      elsewhere: () => (this.entry.fleets.length > 1 ? [first.fleet] : []),
      timing: first.timing,
    });
    this.next = next;
    for (const site of NEXT_LABELS.keys()) await next.start(site);
    await untilVoting(next, [...NEXT_LABELS.keys()]);
    this.entry = entryOf({ node: first.fleet, next: next.fleet });
  }

  retireFirst(): void {
    this.entry = entryOf({ next: this.next!.fleet });
  }

  /** Waits until the nodes that run hold the same records. */
  async untilAgreed(): Promise<void> {
    for (const nodes of this.fleets) {
      const running = [...nodes.fleet.nodes.keys()].filter((site) => nodes.isUp(site));
      await vi.waitFor(async () => {
        const all = await Promise.all(running.map((site) => nodes.store(site).changesAfter(0, 1000)));
        // A node that has signed a lock takes no earlier success that a returning node brings.
        const locked = new Set(
          all.flatMap(({ changes }) => changes.filter(({ proof }) => proof.lock).map(({ slot }) => slot)),
        );
        const [first, ...others] = all.map(({ changes }) =>
          changes.flatMap(({ slot, proof }) => statementsIn(proof, locked.has(slot))).sort(),
        );
        for (const other of others) expect(other, 'the records of two nodes').toEqual(first);
      }, POLL);
    }
  }
}

function statementsIn({ activeRegistration, confirmation }: Proof, isLocked: boolean): string[] {
  const active = activeRegistration && decodeMessage('unlock/activate', activeRegistration.activation.bytes);
  const success = confirmation && !isLocked && decodeMessage('unlock/confirm', confirmation.confirm.bytes);
  return [
    ...(active ? [`${active.slot} has generation ${active.generation}: ${active.digest}`] : []),
    ...(success ? [`${success.slot} has success ${success.attempt}`] : []),
  ];
}
