/** Verifies the notices that a node posts to a tenant's webhook (docs/integrate/support.md). */
import { fail, fromBase64url, fromUtf8, type Id, isBytes, systemClock, utf8 } from '#protocol/base';
import { type Fleet, type FleetEntry, nodeOf, parseEntry, reviveEntry } from '#protocol/fleet';
import { accountId } from '#protocol/registration';
import * as v from '#protocol/schema';
import {
  CHAIN_HEADER,
  followChain,
  type HeaderOf,
  readHttpSignature,
  verifyP256,
} from '#protocol/statements';
import { lineOf } from '../../../vault/fleet-keys/profile.ts';

/** The tenant and fleet whose notices to accept. You can pass a profile that has `entry`. */
export interface NoticeFleet {
  /** Your organisation, as the nodes know it. */
  readonly tenant: string;
  /** The fleet entry: the text of its file, its parsed JSON, or the `entry` from `loadFleetKeys`. */
  readonly entry?: string | object;
}

/** The headers of a request: a `Headers` object, or a record as Node and Express have it. */
export type NoticeHeaders =
  | {
      /** Returns the header of this name. */
      get(name: string): string | null;
    }
  | Readonly<Record<string, string | readonly string[] | undefined>>;

/** One node's report of one event. It is plain JSON: store all of it. */
export interface Notice {
  /** Names the event. All nodes give the same event the same id. */
  readonly id: string;
  /** Whose account it is: see `accountIdOf`. */
  readonly account: string;
  /** What happened, such as `announced`. Later releases may add events. */
  readonly event: string;
  /** The kind of slot, such as `passcode`. `secrets` and `key-history` are not recovery methods. */
  readonly way?: string;
  /** The id of the slot. Nodes before 0.8 omit it. */
  readonly slot?: string;
  /** For `announced`: `deletion`, `replacement` or `recovery`. Nodes before 0.8 omit it. */
  readonly change?: string;
  /** For an announced deletion or replacement: identifies the requesting device. Nodes before 0.8 omit it. */
  readonly requester?: string;
  /** For `deleted`: the id of another fleet of the entry, to which the slot has moved. Nodes before 0.8 omit it. */
  readonly movedTo?: string;
  /** The generation of the registration. */
  readonly generation?: number;
  /** The number of a guess, or 0. */
  readonly attempt?: number;
  /** How many numbers before `attempt` a readmission skipped. */
  readonly skipped?: number;
  /** For `shown`: the id of the key that asked. */
  readonly by?: string;
  /** For `shown`: the reason that it gave. */
  readonly reason?: string;
  /** When the node recorded the event, in milliseconds since 1970 by its clock. */
  readonly time: number;
  /** The id of the node that signed the notice. */
  readonly node: string;
  /** The id of that node's fleet. */
  readonly fleet: string;
  /** How many nodes of that fleet are a quorum. */
  readonly quorum: number;
  /** When `verifyNotices` was called, in milliseconds since 1970. */
  readonly receivedMs: number;
}

const text = v.exactOptional(v.string());
const count = v.exactOptional(v.int());
const bodySchema = v.object({
  fleet: v.string(),
  tenant: v.string(),
  notices: v.array(
    v.object({
      id: v.string(),
      account: v.string(),
      event: v.string(),
      way: text,
      slot: text,
      change: text,
      requester: text,
      movedTo: text,
      generation: count,
      attempt: count,
      skipped: count,
      by: text,
      reason: text,
      time: v.int(),
    }),
  ),
});

/**
 * Verifies a request to your webhook. It makes no request itself. Store the result, and then answer with 2xx.
 * @param fleet your tenant, and the fleet entry
 * @param headers the request's headers
 * @param body the request's body, exactly as it arrived
 * @returns the notices, which may be none
 * @throws `not-signed` unless a node of the entry signed this body; `wrong-fleet` or `not-allowed` if it is for
 *   another fleet or tenant; `malformed`; `configuration` for a missing entry, or a body that is parsed already
 * @example
 * const request = new Request(url);
 * const notices = verifyNotices(profile, request.headers, await request.text());
 */
export function verifyNotices(
  fleet: NoticeFleet,
  headers: NoticeHeaders,
  body: string | Uint8Array,
): readonly Notice[] {
  const entry = entryOf(fleet);
  if (typeof body !== 'string' && !isBytes(body))
    fail('configuration', 'pass the body as a string or bytes: the signature does not fit parsed JSON');
  const bytes = typeof body === 'string' ? utf8(body) : body;
  const receivedMs = systemClock();
  const signer = signerOf(entry, headerReader(headers), bytes, receivedMs);
  const read = v.examine(bodySchema, v.parseJson(fromUtf8(bytes), 'the body'));
  if (!read.success) return fail('malformed', `the body: ${v.describeIssue(read.issues[0])}`);
  const { id, quorum } = signer.fleet;
  if (read.output.fleet !== id)
    fail('wrong-fleet', 'the notices name another fleet than that of their signer');
  // Check the tenant. (Attack: another tenant of the fleet forwards the signed notices about its own users.)
  if (read.output.tenant !== fleet.tenant) fail('not-allowed', 'the notices are for another tenant');
  // Keep `movedTo` only if it names another fleet of the entry. (Attack: a thief makes a deletion look like a move,
  // although there is no fleet to move to.)
  const others: readonly string[] = entry.fleets
    .map((listed) => listed.fleet.id)
    .filter((other) => other !== id);
  return read.output.notices.map(({ movedTo, ...notice }) => ({
    ...notice,
    ...(movedTo !== undefined && others.includes(movedTo) && { movedTo }),
    node: signer.node,
    fleet: id,
    quorum,
    receivedMs,
  }));
}

/**
 * Computes the `account` of a user's notices. It is a hash, so store it with the user, and look the user up by it.
 * @param fleet the fleet entry; the result stays the same for all later entries
 * @param issuer the `issuer` of your account service, as the nodes' configuration spells it
 * @param subject the user's `sub`, or the claim that `subjectClaim` names
 * @returns 64 hex digits
 * @throws `configuration` for a missing entry; `malformed`
 * @example
 * await database.put(accountIdOf(profile, 'https://users.example.org', 'alice'), 'alice');
 */
export function accountIdOf(fleet: Pick<NoticeFleet, 'entry'>, issuer: string, subject: string): Id {
  if (typeof issuer !== 'string' || typeof subject !== 'string')
    fail('malformed', 'the issuer and the subject must be strings, as in the token');
  return accountId(entryOf(fleet).namespace, issuer, subject);
}

function entryOf({ entry }: Pick<NoticeFleet, 'entry'>): FleetEntry {
  if (!entry)
    return fail('configuration', 'expected "entry": the text of fleet-entry.json, or that of loadFleetKeys');
  return typeof entry === 'object' && 'line' in entry
    ? reviveEntry(entry as FleetEntry)
    : parseEntry(lineOf(entry, 'entry'));
}

function headerReader(headers: NoticeHeaders): HeaderOf {
  const { get } = headers;
  if (typeof get === 'function') return (name) => get.call(headers, name) ?? undefined;
  const byName = new Map(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]));
  return (name) => byName.get(name)?.toString();
}

function signerOf(
  entry: FleetEntry,
  header: HeaderOf,
  body: Uint8Array,
  nowMs: number,
): { readonly fleet: Fleet; readonly node: Id } {
  const { keyId, base, signature } = readHttpSignature(header, body, nowMs);
  const links = header(CHAIN_HEADER);
  for (const { fleet } of entry.fleets) {
    const node = nodeOf(fleet, keyId as Id);
    if (node === undefined) continue;
    const key = followChain(fleet, node, links === undefined ? undefined : fromBase64url(links), verifyP256);
    if (!verifyP256(key, base, signature)) fail('not-signed', 'the signature does not verify (RFC 9421)');
    return { fleet, node: node.id };
  }
  return fail(
    'not-signed',
    'the fleet entry lacks the node that signed: after a new fleet, update the entry',
  );
}
