/**
 * Publishes the fleets' keys from this node (docs/spec/transparency.md). It serves the newest bundle that verifies
 * under its pinned roots, signs entries that tell the truth about it, and signs what it runs now. Clients
 * reach it through server/http/publication-routes.ts, and peers through the peer listener. It verifies
 * everything that comes in.
 *
 * A node of a fleet without a transparency log serves no bundle and signs no entry.
 */

import type { Token } from '#hsm/token';
import { oneAtATime } from '#platform/system';
import type { Candidate } from '#protocol/api';
import { type Clock, fail, type Id, NO_ID } from '#protocol/base';
import { type FleetEntry, requireKnown } from '#protocol/fleet';
import { encodeMessage, type Signed, withChain } from '#protocol/statements';
import { entrySigners, isNewer, nodeStatement, openRoots, parseSignedEntry } from '#protocol/trust';
import { messageOf } from '../log.ts';
import type { Store } from '../store/store.ts';
import type { ServedBundle } from './bundle-check.ts';
import {
  type CheckedBundle,
  checkBundle,
  type PublicationPolicy,
  shortensRegistrations,
} from './bundle-check.ts';
import {
  type OwnDescription,
  ownPartIn,
  requireAccurateEntry,
  requireKnownWithdrawals,
  requireListed,
  requireOwnTokens,
  requireUnchangedAbsentees,
} from './entry-check.ts';

export interface PublicationDependencies {
  readonly own: OwnDescription;
  readonly fleet: Id;
  /** The entry from the configuration. It applies while there is no bundle. */
  readonly pinned: FleetEntry;
  readonly token: Pick<Token, 'sign' | 'counters'>;
  readonly store: Pick<Store, 'bundle' | 'keepBundle'>;
  readonly clock: Clock;
  /** Undefined for a fleet without a transparency log. */
  readonly policy?: PublicationPolicy | undefined;
  /** Called if the stored bundle does not verify. The node then continues without one. */
  readonly onInvalid: (why: string) => void;
}

export class Publication {
  readonly #dependencies: PublicationDependencies;
  #served: CheckedBundle | undefined;
  /**
   * Offers are checked one after the other, so that each is compared with the bundle that is served when it
   * is taken.
   */
  readonly #inTurn = oneAtATime();
  #onTaken = (): void => undefined;

  private constructor(dependencies: PublicationDependencies) {
    this.#dependencies = dependencies;
  }

  /** Loads the stored bundle if it still verifies. */
  static async open(dependencies: PublicationDependencies): Promise<Publication> {
    const publication = new Publication(dependencies);
    const { store, policy, onInvalid } = dependencies;
    const kept = policy === undefined ? undefined : await store.bundle();
    if (policy === undefined || kept === undefined) return publication;
    try {
      // The bundle was fresh when the node took it. Clients judge its age themselves.
      publication.#served = checkBundle(kept, policy, 'kept', dependencies.fleet, dependencies.clock());
    } catch (error) {
      onInvalid(messageOf(error));
    }
    return publication;
  }

  /** The entry of the served bundle. */
  get entry(): FleetEntry | undefined {
    return this.#served?.entry;
  }

  get served(): ServedBundle | undefined {
    return this.#served?.bundle;
  }

  /** Calls `run` whenever this node takes a newer bundle. */
  whenTaken(run: () => void): void {
    this.#onTaken = run;
  }

  offer(text: string): Promise<boolean> {
    this.#requirePolicy();
    return this.#inTurn(() => this.#check(text, this.#requirePolicy()));
  }

  async #check(text: string, policy: PublicationPolicy): Promise<boolean> {
    const { store, fleet, clock } = this.#dependencies;
    if (text === this.#served?.bundle.text) return false;
    const offered = checkBundle(text, policy, 'offered', fleet, clock());
    if (this.#served !== undefined && !isNewer(offered.rank, this.#served.rank)) {
      fail('superseded', 'this node serves a bundle that is newer, or as new', {
        sequence: this.#served.entry.sequence,
        offered: offered.entry.sequence,
      });
    }
    if (this.#served !== undefined && shortensRegistrations(offered, this.#served, clock()))
      fail('superseded', 'this node serves a bundle that permits registrations for longer');
    await store.keepBundle(offered.bundle.text);
    this.#served = offered;
    this.#onTaken();
    return true;
  }

  async signEntry({ entry: text, roots: chain }: Candidate): Promise<Signed> {
    const policy = this.#requirePolicy();
    const { own, fleet, pinned, token, clock } = this.#dependencies;
    const candidate = parseSignedEntry(text);
    const entry = requireKnown(candidate.entry);
    const roots = openRoots({ pinned: policy.root, chain });
    if (entry.namespace !== roots.namespace)
      fail('untrue-entry', 'the entry belongs to another namespace', {
        entry: entry.namespace,
        roots: roots.namespace,
      });
    const { threshold, keys } = roots.release;
    const signers = entrySigners(candidate, keys).length;
    // Only the operator may have entries signed. Otherwise anybody could get this node's signature under an
    // entry of their own, even if it is true.
    if (signers < threshold)
      fail('not-signed', 'too few entry-signing keys of the roots signed this entry', { signers, threshold });
    if (entry.validUntil <= clock())
      fail('untrue-entry', 'the entry is no longer valid', { validUntil: entry.validUntil });
    const served = this.#served?.entry;
    if (served !== undefined && entry.digest !== served.digest && entry.sequence <= served.sequence)
      fail('superseded', 'this node serves an entry that is newer', {
        sequence: served.sequence,
        offered: entry.sequence,
      });
    const ownPart = ownPartIn(entry, own.self);
    if (ownPart === undefined || ownPart.entryFleet.fleet.id !== fleet)
      return fail('untrue-entry', 'the entry does not list the fleet of this node correctly', { fleet });
    requireAccurateEntry(ownPart, own);
    requireOwnTokens(ownPart, own);
    requireKnownWithdrawals(ownPart.entryFleet, requireListed(pinned, own).entryFleet.fleet);
    requireUnchangedAbsentees(entry, ownPart.entryFleet, served ?? pinned, own.self);
    const bytes = nodeStatement(entry, ownPart.entryFleet, ownPart.node);
    return withChain({ bytes, signature: await token.sign(bytes) }, own.successor?.chain);
  }

  async live(nonce: Uint8Array): Promise<Signed> {
    const { own, fleet, pinned, token } = this.#dependencies;
    const { sequence } = token.counters;
    const entry = (this.#served?.entry ?? pinned).digest;
    const bytes = encodeMessage('node/live', {
      fleet,
      signer: own.self,
      nonce,
      measurement: own.measurement ?? NO_ID,
      entry,
      sequence,
    });
    return withChain({ bytes, signature: await token.sign(bytes) }, own.successor?.chain);
  }

  /**
   * Checks with the newest root that the node has followed, and not with the configured one. (Attack: stolen
   * keys that a rotation has replaced sign a bundle that leaves out the rotation.)
   */
  #requirePolicy(): PublicationPolicy {
    const policy =
      this.#dependencies.policy ??
      fail('not-found', "this fleet's entry is pinned: nothing is published over the air here");
    return { ...policy, root: this.#served?.roots ?? policy.root };
  }
}
