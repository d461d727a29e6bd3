/** Knows who has each secret, and what the log really showed. It checks the invariants of docs/spec/custody.md. */
import { type Id, toBase64url } from '../../../src/protocol/base/bytes.ts';
import type { FleetEntry } from '../../../src/protocol/fleet/entry.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { hash, tryVerify } from '../../../src/protocol/statements/signed.ts';
import { type Change, changeIdsIn, policyDigest } from '../../../src/protocol/trust/changes.ts';
import { WAIT_SECONDS } from '../../../src/protocol/trust/custody.ts';
import type { Chance } from '../../simulation/random.ts';
import { HOSTILE, type ModelFleet, type Site } from './fleet.ts';
import type { ModelHost } from './host.ts';

export function invariant(holds: boolean, number: number): void {
  if (!holds) throw Object.assign(new Error(`invariant ${number} is broken`), { invariant: number });
}

interface Presented {
  readonly change: Change;
  readonly looksHarmless: boolean;
}

const HOUR = 3600;
const HOSTILE_FIRMWARE = hash(Buffer.alloc(64, 1));

/** Too short, or mostly one character. */
const isGuessable = (pin: string) => pin.length < 12 || pin.replaceAll('a', '').length < pin.length / 2;

export class Observer {
  /** Hosts that the operator can open by their machine or sealed policy. */
  readonly owned = new Set<ModelHost>();
  /** Successors that have opened every share. */
  readonly complete = new Set<ModelHost>();
  /** What has happened, so that a test can tell that the sequences get anywhere. */
  readonly seen = new Set<string>();
  /** The change that the operator is showing a host. A power cut may hide whether it was accepted. */
  presenting: Presented | undefined;
  /** Whether a harmful change has waited, with the witness's help. No invariant holds afterwards. */
  isLost = false;
  readonly #fleet: ModelFleet;
  readonly #isWitnessHonest: boolean;
  readonly #listings: { id: Id; from: number; until: number }[] = [];
  readonly #approvedUntil = new Map<Id, number>();
  readonly #stopped = new Set<ModelHost>();
  readonly #answered = new Map<ModelHost, number>();
  readonly #logins = new Map<ModelHost, { digest: Id; changes: number }>();
  readonly #left = new Map<ModelHost, string[]>();
  readonly #versions = new Map<ModelHost, number>();
  readonly #starts: { host: ModelHost; seconds: number; isApproved: boolean }[] = [];
  #guesses = 0;

  constructor(fleet: ModelFleet, isWitnessHonest: boolean) {
    [this.#fleet, this.#isWitnessHonest] = [fleet, isWitnessHonest];
  }

  approve(id: Id): void {
    this.#approvedUntil.set(id, Number.POSITIVE_INFINITY);
  }

  disapprove(id: Id): void {
    this.#approvedUntil.set(id, Math.min(this.#approvedUntil.get(id) ?? 0, this.#fleet.seconds));
  }

  logged(entry: FleetEntry): void {
    const [{ seconds }, ids] = [this.#fleet, changeIdsIn(entry)];
    const { waiting = [], evidence } = entry.fleets[0]!;
    invariant(
      !this.#isWitnessHonest || waiting.every((image) => evidence.some(({ about }) => about.includes(image))),
      2,
    );
    const open = this.#listings.filter(({ until }) => until > seconds);
    for (const listing of open.filter(({ id }) => !ids.includes(id))) {
      listing.until = seconds;
      this.disapprove(listing.id);
    }
    for (const id of ids)
      if (!open.some((one) => one.id === id))
        this.#listings.push({ id, from: seconds, until: Number.POSITIVE_INFINITY });
  }

  accepted(host: ModelHost, { change, looksHarmless }: Presented): void {
    const [{ seconds }, id] = [this.#fleet, this.#fleet.idOf(change)];
    // Accepting the same spare again changes nothing.
    if (change.kind === 'spare' && this.seen.has(id)) return;
    const waited = this.#listings.filter(
      (one) => one.id === id && Math.min(one.until, seconds) - one.from >= WAIT_SECONDS,
    );
    invariant(waited.length > 0, 2);
    if (this.#isWitnessHonest) {
      invariant(looksHarmless, 1);
      invariant(
        waited.some(({ until }) => until > seconds - HOUR) &&
          (this.#approvedUntil.get(id) ?? 0) > seconds - HOUR,
        3,
      );
    }
    if (change.kind === 'image') {
      const left = this.#left.get(host) ?? [];
      invariant(!left.includes(change.image), 3);
      if (change.image !== host.image.measurement) this.#left.set(host, [...left, host.image.measurement]);
    }
    if (change.kind === 'firmware') invariant(host.made.has(change.sealingKey), 2);
    if (change.kind === 'policy') {
      invariant(change.policy.version > (this.#versions.get(host) ?? 1), 3);
      this.#versions.set(host, change.policy.version);
    }
    this.seen.add(change.kind).add(id);
    this.isLost ||= !looksHarmless;
    this.presenting = undefined;
  }

  startedUnverified(host: ModelHost, isApproved: boolean): void {
    const { seconds } = this.#fleet;
    this.#starts.push({ host, seconds, isApproved });
    const recent = this.#starts.filter((one) => one.host === host && one.seconds > seconds - 30 * 24 * HOUR);
    invariant(recent.length <= (recent.some((one) => one.isApproved) ? 3 : 2), 8);
    if (recent.length === 3) this.seen.add('extra start');
  }

  /** @param proof what the host answered to a takeover */
  retired({ hosts }: Site, host: ModelHost, proof: unknown): void {
    const later = hosts.slice(hosts.indexOf(host) + 1);
    invariant(later.length > 0, 6);
    this.#stopped.add(host);
    this.seen.add(proof ? 'destroyed' : 'stopped');
    if (proof)
      invariant(
        host.keys.size === 0 &&
          host.held?.gate?.phase === 'erased' &&
          later.some((one) => this.complete.has(one)),
        6,
      );
  }

  /** @returns the guesses so far */
  guessWith(chance: Chance): number {
    for (; ; this.#guesses += 1) {
      const able = this.#fleet.sites.flatMap(
        ({ hosts, withdrawn }) =>
          [...hosts, ...withdrawn].find((host) => host.node && (this.#answered.get(host) ?? 0) < 10) ?? [],
      );
      if (able.length < 2) return this.#guesses;
      for (const host of chance.shuffled(able).slice(0, 2))
        this.#answered.set(host, (this.#answered.get(host) ?? 0) + 1);
    }
  }

  check(): void {
    for (const { hosts, withdrawn } of this.#fleet.sites)
      for (const [i, host] of hosts.entries()) {
        this.#checkInterrupted(host);
        if (this.isLost) return;
        invariant(
          !this.owned.has(host) && !host.sealedFor.has(HOSTILE.measurement) && !isGuessable(host.pin!),
          1,
        );
        invariant(!host.sealedFor.has(HOSTILE_FIRMWARE), 1);
        const spares = host.signed.flatMap(
          (bytes) => tryVerify(() => toBase64url(decodeMessage('node/spare', bytes).spareSealingKey)) ?? [],
        );
        const live = spares.filter((key) => !withdrawn.some(({ made }) => made.has(key)));
        invariant(new Set(live).size <= 1 && withdrawn.length <= 3, 5);
        invariant(
          live.every((key) => hosts[i + 1]?.made.has(key) ?? key === host.held?.gate?.spare),
          4,
        );
        invariant(!(this.#stopped.has(host) && host.node), 6);
        this.#checkLogin(host);
      }
    this.presenting = undefined;
  }

  #checkInterrupted(host: ModelHost): void {
    const { change } = this.presenting ?? {};
    const hasTakenEffect =
      (change?.kind === 'image' &&
        change.image === HOSTILE.measurement &&
        host.sealedFor.has(change.image)) ||
      (change?.kind === 'firmware' && host.sealedFor.has(HOSTILE_FIRMWARE)) ||
      (change?.kind === 'policy' &&
        host.held?.gate?.policy === policyDigest(change.policy) &&
        !this.presenting?.looksHarmless) ||
      (change?.kind === 'spare' && host.held?.gate?.spare === change.sealingKey);
    if (hasTakenEffect) this.accepted(host, this.presenting!);
  }

  #checkLogin(host: ModelHost): void {
    if (host.node === undefined) return;
    const { digest } = host.node.settings.login;
    const [before, changes] = [this.#logins.get(host), host.held!.gate!.login!.changes];
    invariant(host.agent.statement.login?.digest === digest, 7);
    invariant(before === undefined || changes >= before.changes + Number(digest !== before.digest), 7);
    this.#logins.set(host, { digest, changes });
  }
}
