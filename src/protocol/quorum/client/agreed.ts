/** What a person is told when too few nodes did what the client asked for. */
import { type Code, type Evidence, fail } from '../../base/errors.ts';
import type { Refusal } from '../ask.ts';
import { mayLie } from '../quorum-certificate.ts';
import type { Client, Heard } from './effects.ts';

/** How long a request of a client is valid. */
export const REQUEST_LIFETIME_SECONDS = 120;

/** Why too few nodes did what the client asked for. Nodes do not sign this, so it is only for people to read. */
export interface Refusals {
  /** What each node that refused said. */
  readonly refusals: Heard['refused'];
  /** The reason that more nodes give than may lie, in words for the person. Absent if there is none. */
  readonly agreed?: { readonly code: Code; readonly message: string; readonly evidence: Evidence };
}

/**
 * Tells whether an error says that a key cannot be had. A client says that only with signed proof. (Attack: a
 * coordinator makes up refusals that say `locked`, and the owner gives the key up.)
 */
export const needsProof = (code: Code): boolean => code === 'locked' || code === 'not-found' || code === 'wrong-passcode';

/** Finds the reason that the nodes agree on. Each node counts once. */
export function weighRefusals({ fleet }: Pick<Client, 'fleet'>, refusals: Heard['refused']): Refusals {
  const byNode = fleet.nodes.flatMap(({ id }) => refusals.find(({ node }) => node === id)?.refusal ?? []);
  const same = [...Map.groupBy(byNode, ({ refused }) => refused).values()].find(({ length }) => length > mayLie(fleet));
  const first = same?.[0];
  if (same === undefined || first === undefined || needsProof(first.refused)) return { refusals };
  // The quotation marks show whose words these are, and keep them on one line.
  const message = clockWords(first) ?? `${same.length} of ${fleet.nodes.length} nodes say ${JSON.stringify(first.message)}`;
  return { refusals, agreed: { code: first.refused, message, evidence: first.evidence ?? {} } };
}

/**
 * @param state what was not done, and how the person continues it
 * @throws the reason that the nodes agree on, else `no-quorum`
 */
export function failAsAgreed({ refusals, agreed }: Refusals, state: string): never {
  if (agreed !== undefined) return fail(agreed.code, `${agreed.message}; ${state}`, agreed.evidence);
  return fail('no-quorum', state, refusals.length === 0 ? {} : { refused: codesOf(refusals).join(', ') });
}

/** The reasons for refusals, each once. An unknown reason of a later release has its own name. */
function codesOf(refusals: Heard['refused']): readonly string[] {
  const names = refusals.map(({ refusal: { refused, evidence } }) =>
    refused === 'unrecognised' ? `${refused} (${evidence?.['code'] ?? 'unnamed'})` : refused,
  );
  return [...new Set(names)];
}

/** An expired request means that the device's clock is wrong. @returns undefined for any other refusal */
function clockWords({ refused, evidence }: Refusal): string | undefined {
  const left = evidence?.['secondsLeft'];
  if (refused !== 'request-expired' || typeof left !== 'number') return undefined;
  const ahead = left - REQUEST_LIFETIME_SECONDS;
  return `the clock of this device is ${Math.abs(ahead)} s ${ahead > 0 ? 'fast' : 'slow'}`;
}
