/**
 * The fleet entry lists a deployment's fleets and their public keys, to which clients encrypt shares. It is one
 * line of JSON, signed as shipped and never serialised again. A pinned file and a leaf of the transparency log hold
 * the same line. Nodes, clients, ceremonies and the witness all read it with this parser. docs/spec/formats.md
 * shows its layout.
 *
 *   entry digest = SHA-256( the line's UTF-8 bytes, without a line feed )
 *
 * The parser computes node ids and fleet ids from the keys, and refuses an entry that states others. It also
 * refuses what another parser could read differently: a member that occurs twice, another spelling of a
 * number or string, and white space.
 */

import { equalBytes, type Id, NO_ID, utf8 } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import * as v from '../base/schema.ts';
import { hash } from '../statements/signed.ts';
import {
  attestation,
  custody,
  custodyPolicy,
  host,
  id,
  point,
  proposedChange,
  restored,
  succession,
  time,
  tokenKind,
  word,
} from './entry-fields.ts';
import {
  incarnationInForce,
  laterTokens,
  pinTokens,
  readmissionOf,
  requireSuccessions,
  withTakeover,
} from './entry-successions.ts';
import { type Fleet, makeFleet, SEALING_SUITES, type SealingSuite } from './fleet.ts';
import { readIgnoring } from './unknown-members.ts';

const ENTRY_TYPE = 'holdfast/fleet-bundle/v1';

/**
 * Maximum length of the line in UTF-8. A leaf of the log has at most 65,535 bytes and holds the line with its
 * signatures. So 16 KiB are left for about 80 signatures. Seven fleets of seven nodes, with evidence and
 * attestations, take three quarters of the line.
 */
const ENTRY_BYTES_MAX = 48 * 1024;

const node = v.strictObject({
  id,
  name: v.pipe(v.string(), v.regex(/^[a-z0-9][a-z0-9-]{0,62}$/)),
  role: v.optional(word),
  region: word,
  operator: word,
  identityKey: point,
  sealingKey: point,
  token: tokenKind,
  attestation: v.optional(attestation),
  host: v.optional(host),
  /** How clients seal shares to this node: a sealing suite. By default `aes-cbc`. */
  sealing: v.optional(word),
  /** The address for clients. */
  url: v.httpsUrl(255),
});

const fleet = v.strictObject({
  /**
   * `active`: takes registrations. `retiring`: still recovers, and clients move away. `retired`: its sealing
   * keys are destroyed.
   */
  state: v.picklist(['active', 'retiring', 'retired']),
  /** When the state began. */
  since: time,
  id,
  quorum: v.int(),
  threshold: v.int(),
  nodes: v.pipe(v.array(node), v.maxLength(7)),
  /**
   * How many other nodes must vouch for a restarted node before it votes. The default n-q+1 is the smallest
   * safe number. A larger one detects more tokens that were rolled back together, and needs more live nodes.
   */
  rejoinAnswers: v.optional(v.int()),
  /** The code that these nodes may run, and how to rebuild it. */
  measurements: v.pipe(v.array(v.strictObject({ digest: id, rebuild: word })), v.maxLength(16)),
  /** Published records of how the fleet was set up. `digest` is the SHA-256 of the file at `url`. */
  evidence: v.pipe(v.array(v.strictObject({ about: word, digest: id, url: v.url(255) })), v.maxLength(64)),
  /** Nodes that do not sign this entry, each with the digest of the last entry that it signed. */
  absent: v.optional(
    v.pipe(v.array(v.strictObject({ node: id, signed: id })), v.minLength(1), v.maxLength(7)),
  ),
  /**
   * Nodes that may vote again with their current counters, although too few nodes vouch for them or they were
   * rolled back. `entry` is the number of the entry that began the readmission. A readmission costs each passcode
   * up to three guesses (docs/spec/protocol.md, "Readmission").
   */
  readmitted: v.optional(
    v.strictObject({ entry: v.int(1), nodes: v.pipe(v.array(id), v.minLength(1), v.maxLength(7)) }),
  ),
  /** The latest restore from a fleet snapshot. */
  restored: v.optional(restored),
  /**
   * How many new accounts an active fleet takes, in proportion to the others (home.ts). By default 1. A fleet
   * with 0 is full: it serves the accounts that it has, and takes no new ones.
   */
  weight: v.optional(v.int(0, 100)),
  /** The nodes that have a spare, and their replacements (tokens.ts). A replaced node is also in `absent`. */
  successions: v.optional(v.pipe(v.array(succession), v.minLength(1), v.maxLength(7))),
  /** The tokens and spares that are in the custody of a TPM. */
  custody: v.optional(v.list(custody, 1)),
  /**
   * Images to which the TPMs in `custody` may pass their PINs, once the log has listed them for long enough.
   */
  waiting: v.optional(v.list(id, 1, 16)),
  /** Proposed changes, such as spares and policies, that must also wait in the log (trust/changes.ts). */
  proposed: v.optional(v.list(proposedChange, 1, 16)),
  /** The policy that the TPMs in `custody` have sealed. */
  policy: v.optional(custodyPolicy),
});

const entry = v.strictObject({
  type: v.literal(ENTRY_TYPE),
  /** Printable ASCII only, as in roots, because letters of other scripts can look like Latin ones. */
  namespace: v.pipe(v.string(), v.regex(/^[\x20-\x7e]{1,255}$/)),
  sequence: v.int(1),
  previous: id,
  validFrom: time,
  validUntil: time,
  fleets: v.pipe(v.array(fleet), v.minLength(1), v.maxLength(32)),
  /**
   * Paths of members that a program may ignore if it does not know them, such as `fleets.nodes.colour`. It
   * must know all others.
   */
  ignorable: v.optional(
    v.pipe(
      v.array(v.pipe(v.string(), v.regex(/^[a-zA-Z]+(\.[a-zA-Z]+)*$/), v.maxLength(255))),
      v.minLength(1),
      v.maxLength(32),
    ),
  ),
});

/** A fleet in its JSON form, before parsing. */
export type FleetInput = v.Input<typeof fleet>;
export type EntryNode = v.Output<typeof node>;
export type EntryCustody = v.Output<typeof custody>;
/** `EntryCustody` in its JSON form, before parsing. */
export type PublishedCustody = v.Input<typeof custody>;
export type EntrySuccession = v.Output<typeof succession>;
/** A succession in its JSON form, before parsing. */
export type PublishedSuccession = v.Input<typeof succession>;

export interface EntryFleet extends Omit<v.Output<typeof fleet>, 'id' | 'quorum' | 'threshold'> {
  /**
   * Id, quorum, threshold and keys for the protocol. Its `nodes` have the same order as `nodes` beside it.
   */
  readonly fleet: Fleet;
}

/** A parsed fleet entry: a deployment's fleets with their nodes, keys and states. */
export interface FleetEntry extends Omit<v.Output<typeof entry>, 'type' | 'previous' | 'fleets'> {
  /** Digest of the previous entry; zeros in the first. */
  readonly previous: Id;
  /** The line as shipped, without a line feed. */
  readonly line: string;
  /** SHA-256 of the line, in hex. */
  readonly digest: Id;
  /** The fleets, including those that are being retired. */
  readonly fleets: readonly EntryFleet[];
  /** Members of a later release that this one does not know, and that the entry allows it to ignore. */
  readonly ignored: readonly string[];
}

/**
 * Parses a fleet entry and checks its form. It does not check who signed the entry.
 * @param text the line, with or without its line feed
 * @returns the entry, with its line and digest
 * @throws `malformed` naming the wrong member, `too-large`, or `unrecognised` if the entry needs a later
 * release
 * @example
 * const entry = parseEntry(await readFile('fleet-entry.json', 'utf8'));
 */
export function parseEntry(text: string): FleetEntry {
  const line = text.endsWith('\n') ? text.slice(0, -1) : text;
  const bytes = utf8(line);
  if (bytes.length > ENTRY_BYTES_MAX)
    fail('too-large', `a fleet entry has at most ${ENTRY_BYTES_MAX} bytes`, { got: bytes.length });
  const { type: _, fleets: listed, ...read } = readLine(line);
  if (read.validFrom >= read.validUntil) fail('malformed', 'validUntil: expected a time after validFrom');
  if ((read.sequence === 1) !== (read.previous === NO_ID))
    fail('malformed', 'previous: expected zeros in the first entry, and only there');
  const fleets = listed.map((fleet) =>
    checkFleet(
      read.namespace,
      fleet.successions ? { ...fleet, successions: fleet.successions.map(withTakeover) } : fleet,
    ),
  );
  // If two fleets shared a key, it would survive the destruction of a retired fleet's keys.
  const keys = fleets
    .flatMap(({ nodes, successions = [] }) => [...nodes, ...successions.flatMap(laterTokens)])
    .flatMap((token) => [token.identityKey, token.sealingKey])
    .map(hash);
  if (new Set(keys).size !== keys.length)
    fail('malformed', 'fleets: every identity and sealing key must be different');
  return { ...read, fleets, line, digest: hash(bytes) };
}

function readLine(line: string): v.Output<typeof entry> & Pick<FleetEntry, 'ignored'> {
  if (line.startsWith('\ufeff'))
    fail('malformed', 'the fleet entry is not JSON: it begins with a byte order mark');
  const read = readIgnoring(entry, v.parseJson(line, 'the fleet entry'));
  // JSON does not define which of two equal members counts (RFC 8259, section 4), but a signed text must have
  // one meaning. Compare only after the schema, because JSON.stringify overflows the stack on deeply nested
  // values.
  if (JSON.stringify(JSON.parse(line)) !== line)
    fail('malformed', 'the fleet entry is not in canonical form: no white space, no member twice');
  return read;
}

function checkFleet(
  namespace: string,
  { id: claimed, quorum, threshold, ...rest }: v.Output<typeof fleet>,
): EntryFleet {
  const keys = rest.nodes.map(({ identityKey, sealingKey, sealing }) => {
    return { identityKey, sealingKey, ...(sealing !== undefined && { sealing: knownSuite(sealing) }) };
  });
  const computed = makeFleet(namespace, quorum, threshold, keys);
  for (const [i, one] of rest.nodes.entries()) {
    const { id: actual } = computed.nodes[i] ?? fail('alarm', 'a fleet lost a node');
    if (one.host?.simulated && !one.token.simulated)
      fail('malformed', 'a node with a software TPM must be simulated', { node: one.name });
    if (one.id !== actual)
      fail('malformed', 'the id of a node does not match its identity key', {
        node: one.name,
        claimed: one.id,
        actual,
      });
  }
  if (claimed !== computed.id)
    fail('malformed', 'the id of a fleet does not match its members', { claimed, actual: computed.id });
  const names = new Set(rest.nodes.map((node) => node.name));
  if (names.size !== rest.nodes.length)
    fail('malformed', 'two nodes of a fleet have the same name', { fleet: claimed });
  const { rejoinAnswers } = rest;
  const least = rest.nodes.length - quorum + 1;
  if (rejoinAnswers !== undefined && (rejoinAnswers < least || rejoinAnswers >= rest.nodes.length))
    fail('malformed', `rejoinAnswers: expected ${least} to ${rest.nodes.length - 1}`, { fleet: claimed });
  const absent = new Set(rest.absent?.map(({ node: one }) => one));
  if (
    absent.size !== (rest.absent?.length ?? 0) ||
    ![...absent].every((absentId) => computed.nodes.some(({ id: member }) => member === absentId))
  )
    fail('malformed', 'absent: expected nodes of the fleet, each once', { fleet: claimed });
  if (absent.size > 0 && rest.state === 'retired')
    fail('malformed', 'absent: of a retired fleet no node signs', { fleet: claimed });
  const { readmitted, successions = [] } = rest;
  requireSuccessions(rest, claimed);
  const isNamed = (nodeId: Id) =>
    computed.nodes.some(({ id: member }) => member === nodeId) && !absent.has(nodeId);
  if (
    readmitted !== undefined &&
    (new Set(readmitted.nodes).size !== readmitted.nodes.length || !readmitted.nodes.every(isNamed))
  )
    fail('malformed', 'readmitted: expected nodes of the fleet that are not absent, each once', {
      fleet: claimed,
    });
  const all = readmissionOf(rest);
  const isReadmittedRightly = (succession: EntrySuccession) =>
    succession.readmitted === undefined ||
    (succession.readmitted === all?.entry && incarnationInForce(succession) > 0 && !succession.absent);
  if (!successions.every(isReadmittedRightly))
    fail('malformed', 'successions: expected as readmitted only successors that sign, all by one entry', {
      fleet: claimed,
    });
  pinTokens(computed, rest);
  return { ...rest, ...(all && { readmitted: all }), fleet: computed };
}

function knownSuite(name: string): SealingSuite {
  const known = SEALING_SUITES.find((suite) => suite === name);
  return (
    known ??
    fail('unrecognised', 'this release cannot seal to a node of the fleet entry: update this program', {
      suite: name,
    })
  );
}

/** Returns a node's JSON text in the entry, so that two entries can be compared by string equality. */
export function nodeText({ line }: Pick<FleetEntry, 'line'>, wanted: Id): string | undefined {
  const { fleets } = JSON.parse(line) as { readonly fleets: readonly FleetInput[] };
  const found = fleets.flatMap(({ nodes }) => nodes).find((node) => node.id === wanted);
  return found && JSON.stringify(found);
}

export interface Tolerance {
  /** Accepts software tokens, whose keys can be copied with their host's disk. */
  readonly allowSimulated: boolean;
}

/**
 * @returns the fleet that takes registrations: the first active one
 * @throws `not-found`; `untrusted-answer` for simulated tokens
 */
export function activeFleet({ fleets }: FleetEntry, tolerance: Tolerance): EntryFleet {
  const active = fleets.find(({ state }) => state === 'active');
  if (active === undefined)
    return fail('not-found', 'the fleet entry names no active fleet', { fleets: fleets.length });
  return refuseSimulated(active, tolerance);
}

/**
 * @returns the fleet with this id, in any state
 * @throws `wrong-fleet`; `untrusted-answer` for simulated tokens
 */
export function fleetById({ fleets }: FleetEntry, wanted: Id, tolerance: Tolerance): EntryFleet {
  const found = fleets.find(({ fleet: { id: candidate } }) => candidate === wanted);
  if (found === undefined) return fail('wrong-fleet', 'the fleet entry does not name this fleet', { wanted });
  return refuseSimulated(found, tolerance);
}

/** The other fleets of the namespace that may still hold keys. */
export function fleetsBeside({ fleets }: Pick<FleetEntry, 'fleets'>, own: Id): readonly EntryFleet[] {
  return fleets.filter(({ state, fleet: { id: other } }) => state !== 'retired' && other !== own);
}

/** @returns undefined if people have the token's PIN */
export function custodyOf(
  { custody }: Pick<EntryFleet, 'custody'>,
  { sealingKey }: Pick<EntryNode, 'sealingKey'>,
): EntryCustody | undefined {
  return custody?.find((record) => equalBytes(record.sealingKey, sealingKey));
}

/**
 * The nodes that have or had a simulated token or TPM, also as a spare.
 * @param allowTpmOnly whether a real TPM is enough to protect a software token
 */
export function simulatedNodes(listed: EntryFleet, allowTpmOnly = false): readonly EntryNode[] {
  const isSimulated = (holder: Pick<EntryNode, 'sealingKey' | 'token'>): boolean => {
    const held = custodyOf(listed, holder);
    return held?.host.simulated || (holder.token.simulated && !(allowTpmOnly && held?.storage === 'disk'));
  };
  const later = (listed.successions ?? []).filter((succession) => laterTokens(succession).some(isSimulated));
  return listed.nodes.filter(
    (other) => isSimulated(other) || later.some(({ node: member }) => member === other.id),
  );
}

function refuseSimulated(found: EntryFleet, { allowSimulated }: Tolerance): EntryFleet {
  const simulated = simulatedNodes(found);
  if (simulated.length === 0 || allowSimulated) return found;
  const names = simulated.map((node) => node.name).join(', ');
  return fail(
    'untrusted-answer',
    'this fleet keeps keys in simulated tokens: in software, without an HSM. A profile accepts that with "allowSimulated"',
    {
      nodes: names,
    },
  );
}

/**
 * Refuses an entry that has unknown members. Nodes, the witness, the operator and ceremonies call it, because
 * they vouch for what an entry says. Clients may ignore such members.
 * @throws `unrecognised`
 */
export function requireKnown(entry: FleetEntry): FleetEntry {
  const [member] = entry.ignored;
  if (member === undefined) return entry;
  return fail(
    'unrecognised',
    `this release cannot vouch for a fleet entry with unknown members: update this program first (${member})`,
    {
      member,
    },
  );
}

/**
 * Serialises a new entry. Afterwards only the line counts; nothing serialises it again.
 * @throws `malformed` as `parseEntry` does
 */
export function makeEntry(value: Omit<v.Input<typeof entry>, 'type'>): FleetEntry {
  return parseEntry(JSON.stringify({ type: ENTRY_TYPE, ...value }));
}
