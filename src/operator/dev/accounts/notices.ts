/**
 * Receives the notices of a development fleet (docs/integrate/notifications.md), and shows what happened to whom: `holdfast
 * dev events`. It keeps them only in memory.
 *
 *   POST /events    notices of one node, signed by it
 *   GET  /events    the events received so far
 */
import { readFileSync } from 'node:fs';
import { CHAIN_HEADER, type SignedHttpMessage, signerOf } from '#platform/system';
import { fromBase64url } from '#protocol/base';
import { type EntryFleet, type FleetNode, nodeOf, parseEntry } from '#protocol/fleet';
import { accountId } from '#protocol/registration';
import * as v from '#protocol/schema';
import { followChain, keyId, verifyP256 } from '#protocol/statements';

const EVENTS_MAX = 1_000;

const message = v.object({
  notices: v.array(
    v.object({
      id: v.string(),
      account: v.string(),
      event: v.string(),
      way: v.optional(v.string(), '-'),
      attempt: v.optional(v.int(), 0),
      skipped: v.exactOptional(v.int()),
      time: v.int(),
    }),
  ),
});

/** An event with the names of the nodes that reported it. */
export interface ReportedEvent {
  /** The person's user name, or the account id if they have not logged in since this service started. */
  readonly person: string;
  readonly event: string;
  readonly way: string;
  readonly attempt: number;
  /** How many numbers before `attempt` a readmission skipped. */
  readonly skipped?: number;
  /** In milliseconds since 1970, from the first node's notice. */
  readonly time: number;
  readonly nodes: string[];
}

export class Notices {
  readonly #entryFile: string;
  readonly #issuer: string;
  readonly #users = new Set<string>();
  readonly #events = new Map<string, ReportedEvent>();

  /**
   * @param entryFile read when the first notice comes, because the fleet is made later than this service
   * starts
   */
  constructor(entryFile: string, issuer: string) {
    this.#entryFile = entryFile;
    this.#issuer = issuer;
  }

  /** The events in the order in which they were first reported. */
  get events(): readonly ReportedEvent[] {
    return [...this.#events.values()];
  }

  /** Records a user name, so that events can show it in place of the account id. */
  addUser(subject: string): void {
    this.#users.add(subject);
  }

  /** @throws `not-signed` unless a node of the fleet signed it */
  async receive(received: SignedHttpMessage): Promise<void> {
    const { namespace, fleets } = parseEntry(readFileSync(this.#entryFile, 'utf8'));
    const keys = fleets.flatMap(({ fleet }) => fleet.nodes.map(({ identityKey }) => identityKey));
    const links = received.headers[CHAIN_HEADER];
    const chain = links === undefined ? undefined : fromBase64url(String(links));
    const signer = await signerOf(received, keys, (key) => {
      const { fleet } = fleets.find(({ fleet }) => nodeOf(fleet, keyId(key))) as EntryFleet;
      return followChain(fleet, nodeOf(fleet, keyId(key)) as FleetNode, chain, verifyP256);
    });
    const node = fleets.flatMap(({ nodes }) => nodes).find(({ id }) => id === signer)?.name ?? signer;
    const people = new Map<string, string>(
      [...this.#users].map((subject) => [accountId(namespace, this.#issuer, subject), subject]),
    );
    for (const { id, account, ...rest } of v.parse(message, JSON.parse(received.body)).notices) {
      const claims = this.#events.get(id) ?? { person: people.get(account) ?? account, ...rest, nodes: [] };
      if (!claims.nodes.includes(node)) claims.nodes.push(node);
      this.#events.set(id, claims);
      if (this.#events.size > EVENTS_MAX) this.#events.delete(this.#events.keys().next().value ?? id);
    }
  }
}
