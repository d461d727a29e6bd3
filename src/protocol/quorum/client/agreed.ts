/** What a person is told when too few nodes did what the client asked for. */
import { type Code, type Evidence, fail } from '../../base/errors.ts';
import { nodeOf } from '../../fleet/fleet.ts';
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
 * Errors that a client reports only if it has proof. (Attack: a coordinator makes up refusals that say `locked`, and
 * the owner gives the key up.)
 */
const NEED_PROOF: ReadonlySet<Code> = new Set(['locked', 'not-found', 'wrong-passcode', 'pin-refused', 'alarm']);

/** Returns one of the causes that more than `few` nodes give, the most frequent one. @param causes one for each node */
export function agreedAmong<T extends { readonly code: Code }>(causes: readonly T[], few: number): T | undefined {
  const alike = ({ code }: T) => causes.filter((one) => one.code === code).length;
  return causes.filter((one) => !NEED_PROOF.has(one.code) && alike(one) > few).sort((a, b) => alike(b) - alike(a))[0];
}

/**
 * Finds the reason that the nodes agree on, in refusals that a coordinator carried. It takes codes and numbers from
 * them, and no words. (Attack: a coordinator tells the owner what to type.)
 * @param heard the newest first: only the first refusal of each node counts
 */
export function weighRefusals({ fleet }: Pick<Client, 'fleet'>, heard: Heard['refused']): Refusals {
  const refusals = heard.filter(({ node }, i) => nodeOf(fleet, node) !== undefined && heard.findIndex((one) => one.node === node) === i);
  const causes = refusals.map(({ refusal: { refused, evidence = {} } }) => ({ code: refused, evidence }));
  const cause = agreedAmong(causes, mayLie(fleet));
  if (cause === undefined) return { refusals };
  const { code } = cause;
  const evidence = Object.fromEntries(
    Object.entries(cause.evidence).filter(([name, value]) => typeof value === 'number' && NAME.test(name)),
  );
  const count = causes.filter((one) => one.code === code).length;
  return { refusals, agreed: { code, evidence, message: clockIn(code, evidence) ?? `${count} of ${fleet.nodes.length} nodes refuse` } };
}

const NAME = /^[a-zA-Z]{1,24}$/;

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
function clockIn(code: Code, { secondsLeft }: Evidence): string | undefined {
  return code === 'request-expired' && typeof secondsLeft === 'number' ? describeClock(secondsLeft - REQUEST_LIFETIME_SECONDS) : undefined;
}

/** Says by how much the clock of this device is wrong. */
export function describeClock(aheadSeconds: number): string {
  return `the clock of this device is ${Math.abs(aheadSeconds)} s ${aheadSeconds > 0 ? 'fast' : 'slow'}`;
}
