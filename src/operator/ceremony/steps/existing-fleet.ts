/**
 * Shared parts of ceremonies on an existing fleet: the fleet entry with its keys, and the check that a token
 * is the one that the entry names. A rehearsal makes such a fleet first.
 */

import { join } from 'node:path';
import { location, NODE_KEYS } from '#hsm/config';
import { fail, isoSeconds, toBase64url } from '#protocol/base';
import { type EntryFleet, type EntryNode, type FleetEntry, parseEntry, requireKnown } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { parseSuccession, type Succession, verifySuccession } from '#protocol/spares';
import type { AttendedParameters } from '../participants.ts';
import type { Facts, Step } from '../plan.ts';
import { FIRST_FLEET } from '../plans/first-fleet.ts';
import { namesIn, type RunPrerequisite } from '../plans/kind.ts';
import type { RehearsalPrompter } from '../run/rehearsal.ts';
import { requireToken, type TokenFolder, tokenStepId } from './create-key.ts';
import { verifySignature } from './verify-signature.ts';

/** A fleet entry's line. Only its form is checked: the operator must know that this entry is in use. */
export const entryLine = v.pipe(
  v.string(),
  v.check((line) => {
    try {
      return requireKnown(parseEntry(line)).line === line;
    } catch {
      return false;
    }
  }, 'expected the one line of a fleet entry'),
);

export const namedToken = v.strictObject({ name: v.nonEmptyText(32), token: location });

/** A token from an earlier ceremony, with the ceremony name that is on its cards. */
export const existingToken = v.strictObject({ ...namedToken.entries, ceremony: v.nonEmptyText(128) });

/** The active token of a node. `name` is the node's name or, after a replacement, the token's own name. */
export const existingNode = v.strictObject({
  ...namedToken.entries,
  /** The ceremony name on the token's cards, if it differs from `custody.ceremony`. */
  ceremony: v.optional(v.nonEmptyText(128)),
  /** The text of the node's newest succession file, if it has a spare. */
  succession: v.optional(v.string()),
  /** The active token's position in that file. By default it is the one before the last, which is the spare. */
  incarnation: v.optional(v.int(0)),
});

/** Reads a succession file. @throws `malformed`, `wrong-fleet`, `not-signed` */
export function successionIn(
  { fleets }: FleetEntry,
  text: string,
): { node: EntryNode; succession: Succession } {
  const succession = parseSuccession(
    text,
    fleets.map(({ fleet }) => fleet),
    verifySignature,
  );
  const node = fleets.flatMap(({ nodes }) => nodes).find(({ id }) => id === succession.node);
  return { node: node ?? fail('alarm', 'a succession without its node'), succession };
}

/**
 * Builds the succession of a node that has no spare.
 * @throws as `nodeIn`
 */
export function firstSuccessionIn(
  entry: FleetEntry,
  name: string,
): { node: EntryNode; succession: Succession } {
  const node = nodeIn(entry, name);
  const { fleet } = entry.fleets.find(({ nodes }) => nodes.includes(node)) as EntryFleet;
  return { node, succession: verifySuccession(fleet, node.id, [], verifySignature) };
}

type Keys = Pick<EntryNode, 'identityKey' | 'sealingKey'> & { readonly incarnation?: number };

/** Finds the node of an `existingNode`, and the keys of its active token and of its spare. */
export function tokensIn(
  entry: FleetEntry,
  {
    name,
    succession: text,
    incarnation,
  }: Pick<v.Output<typeof existingNode>, 'name' | 'succession' | 'incarnation'>,
): { node: EntryNode; active: Keys; spare?: Keys } {
  if (text === undefined) return { node: nodeIn(entry, name), active: nodeIn(entry, name) };
  const { node, succession } = successionIn(entry, text);
  const [active = fail('malformed', `${name} is no token of the fleet`), spare] =
    succession.incarnations.slice(incarnation ?? -2);
  return spare === undefined ? { node, active } : { node, active, spare };
}

/**
 * Finds a node in any fleet of the entry. @throws `malformed` if the entry does not have the name, or has it
 * twice
 */
function nodeIn(entry: FleetEntry, name: string): EntryNode {
  const [found, second] = entry.fleets.flatMap(({ nodes }) => nodes).filter((node) => node.name === name);
  if (second !== undefined)
    return fail(
      'malformed',
      'two fleets of the entry have a node of this name: give an entry with one of them',
      { name },
    );
  return found ?? fail('malformed', 'the fleet entry has no node of this name', { name });
}

export const identifyStepId = (name: string): string => `${name}/identified`;

/**
 * Compares the token's keys with the entry before anything is destroyed. With the wrong HSM in the slot, a
 * fleet would be lost.
 */
export function identifyNodeStep(
  name: string,
  keys: Keys,
  source: string = keys.incarnation ? 'the succession file' : 'the fleet entry',
): Step<TokenFolder> {
  const expected = { identity: toBase64url(keys.identityKey), sealing: toBase64url(keys.sealingKey) };
  return {
    id: identifyStepId(name),
    role: 'observer',
    title: `compare the keys in ${name} with ${source}`,
    dependsOn: [tokenStepId(name)],
    readBack: async (workspace) => {
      const found = await Promise.all(
        (['identity', 'sealing', 'tls'] as const).map(async (role) => [
          role,
          await readPublicKey(workspace, name, role),
        ]),
      );
      return Object.fromEntries(found) as Facts;
    },
    postconditions: [
      {
        must: `its identity key is the one that ${source} names`,
        holds: ({ identity }) => identity === expected.identity,
      },
      {
        must: `its sealing key is the one that ${source} names`,
        holds: ({ sealing }) => sealing === expected.sealing,
      },
    ],
  };
}

async function readPublicKey(
  workspace: TokenFolder,
  name: string,
  role: 'identity' | 'sealing' | 'tls',
): Promise<string> {
  const facts = await requireToken(workspace, name).readKey(NODE_KEYS[role]);
  return String(
    facts?.['publicKey'] ??
      fail('token-unsuitable', 'a key of a node is missing in the token', { node: name, role }),
  );
}

/**
 * For a rehearsal: makes a fleet like the one in this entry, with new keys. Its tokens are next to the folder
 * `before`.
 * @returns the new entry
 */
export async function rehearseExistingFleet(
  folder: string,
  params: AttendedParameters,
  { namespace, validFrom, validUntil, fleets }: FleetEntry,
  prompter: RehearsalPrompter,
  prerequisite: RunPrerequisite,
): Promise<FleetEntry> {
  const [fleet = fail('alarm', 'an entry without a fleet')] = fleets;
  const { entry } = await prerequisite(FIRST_FLEET, join(folder, 'before'), {
    ...prerequisiteParameters(params, prompter, namesIn(fleet.nodes)),
    namespace,
    quorum: fleet.fleet.quorum,
    validFrom: isoSeconds(validFrom),
    validUntil: isoSeconds(validUntil),
    pages: 1,
    nodes: fleet.nodes.map(({ name, region, operator, url }) => ({
      name,
      region,
      operator,
      url,
      token: { softhsm: `../${name}` },
    })),
  });
  return entry ?? fail('alarm', 'a fleet without an entry');
}

/**
 * Returns the participants of the earlier ceremony in a rehearsal: the same people with generated keys, and printed
 * cards.
 * @param tokens the tokens of the earlier ceremony. One that no custodian lists now is shared by all custodians.
 */
export function prerequisiteParameters(
  { ceremony, custody, people: participants }: AttendedParameters,
  prompter: RehearsalPrompter,
  tokens: readonly string[],
): AttendedParameters {
  const named = custody.custodians.flatMap((custodian) => custodian.tokens ?? []);
  const others = tokens.filter((token) => !named.includes(token));
  const signer = ({ name }: { readonly name: string }) => ({ name, key: prompter.signerOf(name).key });
  return {
    ceremony: custody.ceremony ?? ceremony,
    people: { operator: signer(participants.operator), observers: participants.observers.map(signer) },
    custody: {
      threshold: custody.threshold,
      custodians: custody.custodians.map(({ name, tokens: own }) => ({
        name,
        ...(own && { tokens: [...own, ...others] }),
      })),
    },
  };
}
