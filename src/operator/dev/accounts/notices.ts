/**
 * Receives the notices of a development fleet (docs/integrate/support.md), and shows what happened to whom: `holdfast
 * dev events`. It keeps them only in memory.
 *
 *   POST /events    notices of one node, signed by it
 *   GET  /events    the events received so far
 */
import { readFileSync } from 'node:fs';
import { accountIdOf, verifyNotices } from '#client/notices';
import type { SignedHttpMessage } from '#platform/system';
import { propertiesOf } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';

const EVENTS_MAX = 1_000;

/** An event with the names of the nodes that reported it. */
export interface ReportedEvent {
  /** The person's user name, or the account id if they have not logged in since this service started. */
  readonly person: string;
  readonly event: string;
  readonly way: string;
  readonly attempt: number;
  /** How many attempt numbers before `attempt` a readmission skipped. */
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

  /**
   * Verifies and records the notices in one request.
   * @throws `not-signed` unless a node of the fleet signed it
   */
  receive({ headers, body }: SignedHttpMessage): void {
    const entry = parseEntry(readFileSync(this.#entryFile, 'utf8'));
    // Accept whichever tenant the body names, so that the events of every tenant are shown.
    const tenant = String(propertiesOf(v.parseJson(body, 'the body'))['tenant']);
    const notices = verifyNotices({ tenant, entry }, headers, body);
    const nodes = entry.fleets.flatMap(({ nodes }) => nodes);
    const people = new Map<string, string>(
      [...this.#users].map((subject) => [accountIdOf({ entry }, this.#issuer, subject), subject]),
    );
    for (const { id, account, event, way = '-', attempt = 0, skipped, time, node: signer } of notices) {
      const node = nodes.find((listed) => listed.id === signer)?.name ?? signer;
      const details = { event, way, attempt, ...(skipped !== undefined && { skipped }), time };
      const claims = this.#events.get(id) ?? {
        person: people.get(account) ?? account,
        ...details,
        nodes: [],
      };
      if (!claims.nodes.includes(node)) claims.nodes.push(node);
      this.#events.set(id, claims);
      if (this.#events.size > EVENTS_MAX) this.#events.delete(this.#events.keys().next().value ?? id);
    }
  }
}
