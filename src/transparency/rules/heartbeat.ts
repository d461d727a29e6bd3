/** A witness's heartbeat, and how a cosigner measures its silence (docs/spec/standby.md, "Silence"). */
import type { Id } from '#protocol/base';
import { fail } from '#protocol/base';
import { isSignedBy, parseNote } from '#protocol/notes';
import type { Silence } from '#protocol/publishing';
import { silenceFor, standbyWitnessOf } from '#protocol/publishing';
import type { Root } from '#protocol/trust';
import { openRoot } from '#protocol/trust';

/**
 * Returns the start of a heartbeat's text. The second line is not a number, so a heartbeat cannot pass for a
 * checkpoint.
 */
const heartbeatPrefix = (nonce: Id): string => `holdfast/heartbeat/v1\nnonce ${nonce}\n`;

/**
 * Returns the text that the log's key signs. It includes the newest root, so that the operator cannot hide a
 * root from the cosigners.
 */
export const heartbeatText = (nonce: Id, { text }: Root): string => `${heartbeatPrefix(nonce)}${text}\n`;

/**
 * Derives the witness's URL from the name that the witness gave its own key. (Attack: the operator names a
 * relay, and later switches it off.)
 */
export const witnessUrlOf = ({ witness }: Root): string => `https://${witness.name.split('/')[0]}`;

/**
 * Verifies a heartbeat.
 * @returns the root in it. The caller checks that it is the expected witness's.
 * @throws `not-signed`, `malformed`
 */
export function openHeartbeat(text: string, nonce: Id): Root {
  const note = parseNote(text);
  const prefix = heartbeatPrefix(nonce);
  if (!note.text.startsWith(prefix)) fail('not-signed', 'the heartbeat is for another nonce');
  const root = openRoot(note.text.slice(prefix.length));
  if (!isSignedBy(note, root.log)) fail('not-signed', 'the log did not sign the heartbeat');
  return root;
}

/** A cosigner's record of a witness from which it has received at least one heartbeat. */
export interface Observation {
  /** The root in the last heartbeat. */
  readonly root: Root;
  readonly silentMs: number;
}

/**
 * Updates the observation after a poll.
 * @param heard the root in the witness's heartbeat, if there was one
 * @param watchedMs for how long the cosigner has been watching since its previous poll
 */
export function observe(
  before: Observation | undefined,
  heard: Root | undefined,
  watchedMs: number,
): Observation | undefined {
  // Ignore a heartbeat with an older root. (Attack: with a log key that was replaced, bring back the standby
  // witness of an earlier root.)
  if (heard && heard.version >= (before?.root.version ?? 0)) return { root: heard, silentMs: 0 };
  return before && { root: before.root, silentMs: before.silentMs + watchedMs };
}

/** @returns the silence that the cosigner may attest now; undefined if it is too short, or there is no standby */
export function observedSilence({ root, silentMs }: Observation): Silence | undefined {
  const silence = standbyWitnessOf(root) && silenceFor(root);
  return silence && silentMs >= silence.seconds * 1000 ? silence : undefined;
}
