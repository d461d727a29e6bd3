/**
 * Computes how `holdfast witness join` changes a cosigner's configuration: which logs it cosigns, and which witness
 * it watches. It does no I/O.
 */

import { fail } from '#protocol/base';
import { parseVkey } from '#protocol/notes';
import {
  hasAttested,
  hasWitness,
  requireStandbyWitness,
  type Silence,
  silenceFor,
  standbyWitnessOf,
} from '#protocol/publishing';
import type { Root } from '#protocol/trust';
import { type Observation, witnessUrlOf } from '../../rules/heartbeat.ts';
import type { Config, Watched } from '../config.ts';
import type { Takeover } from '../partner-files.ts';
import { rootBeforeTakeover } from './takeover.ts';

export type Followed = Pick<Config, 'witnessed' | 'watched'>;

export interface CosignerState extends Followed {
  /** This cosigner's own vkeys, as strings. */
  readonly keys: readonly string[];
  /** What this cosigner has observed of the witness that `watchOf` finds. */
  readonly observation: Observation | undefined;
  readonly nowMs: number;
}

const INTERVAL_MS = 60_000;
/**
 * Minimum number of polls within the silence period, so that even in a trial one lost answer does not count
 * as silence.
 */
const POLLS_MIN = 10;

/** Finds the entry in `watched` for the current witness of this root's log. */
export const watchOf = ({ watched }: Followed, { log }: Root): Watched | undefined =>
  watched.find(({ origin, replacedBy }) => origin === log.name && replacedBy === undefined);

/**
 * Returns the cosigner's configuration after it has joined with this root.
 * @throws `not-allowed` if the root names another witness without a valid takeover; as `rootBeforeTakeover`
 */
export function followRoot(state: CosignerState, root: Root, takeover: Takeover | undefined): Followed {
  const ofLog = state.watched.filter(({ origin }) => origin === root.log.name);
  if (ofLog.some(({ witness, replacedBy }) => replacedBy && hasWitness(root, witness)))
    fail('not-allowed', 'the request is for a witness that its standby has replaced');
  const watch = watchOf(state, root);
  if (watch !== undefined && !hasWitness(root, watch.witness)) {
    if (takeover) return replaceWitness(state, watch, rootBeforeTakeover(takeover, root), takeover);
    if (state.observation && standbyWitnessOf(state.observation.root))
      fail('not-allowed', 'the request has another witness: join with the request for the takeover first');
  }
  const others = state.witnessed.filter(({ vkey }) => vkey !== root.log.text);
  // After a takeover, refuse a new log key, because the root in this request is unverified. (Attack: an attacker
  // sends a root with another root key, to make this cosigner cosign the replaced witness's log again.)
  const isNewKey = others.length === state.witnessed.length;
  const successor = ofLog.findLast(({ replacedBy }) => replacedBy)?.replacedBy?.standby;
  if (successor !== undefined && isNewKey)
    fail(
      'not-allowed',
      'the request has another log key than the standby that took over. Only if that standby confirms the key, add it to "witnessed"',
    );
  // After a takeover, refuse to watch another witness. (Attack: an attacker has the cosigner watch a made-up
  // witness whose "standby" has the old log key, and then lets that witness fall silent.)
  if (successor !== undefined && standbyWitnessOf(root) && !hasWitness(root, watch?.witness ?? successor))
    fail(
      'not-allowed',
      'the request has another witness than the standby that took over. Only if that standby confirms the new root key, add it to "watched"',
    );
  return {
    witnessed: [...others, { vkey: root.log.text }],
    watched: standbyWitnessOf(root)
      ? [...state.watched.filter((other) => other !== watch), watchFor(root)]
      : state.watched,
  };
}

function watchFor(root: Root): Watched {
  const { origin, witness, seconds } = silenceFor(root);
  const intervalMs = Math.min(INTERVAL_MS, Math.ceil((seconds * 1000) / POLLS_MIN));
  return { origin, witness, url: witnessUrlOf(root), intervalMs };
}

/**
 * Returns the configuration after a takeover. A single write drops the old log keys and records the replacement, so
 * that no process attests `replaced` while it still cosigns for the old witness.
 */
function replaceWitness(
  state: CosignerState,
  watch: Watched,
  before: Root,
  { statements }: Takeover,
): Followed {
  const { origin, standby, seconds } = requireSilence(state, before, statements);
  const others = state.witnessed.filter((log) => (log.origin ?? parseVkey(log.vkey).name) !== origin);
  return {
    witnessed: [...others, { vkey: requireStandbyWitness(before).log }],
    watched: state.watched.map((other) =>
      other === watch ? { ...other, replacedBy: { standby, seconds } } : other,
    ),
  };
}

/**
 * Requires enough statements that the witness is silent. It judges by the root that this cosigner received
 * from the witness itself, and not by one that the operator picked.
 */
function requireSilence(state: CosignerState, before: Root, statements: readonly string[]): Silence {
  const { root } =
    state.observation ??
    fail('not-allowed', 'this cosigner never heard the witness, so it cannot attest its silence');
  const standby = standbyWitnessOf(root);
  const asked = requireStandbyWitness(before);
  if (standby?.rootKey !== asked.rootKey || standby.log !== asked.log)
    return fail('not-allowed', `the witness's root ${root.version} does not name this standby`);
  const silence = silenceFor(root);
  if (!hasWitness(before, silence.witness)) fail('not-allowed', 'the request replaces another witness');

  const attesters = root.cosigners.filter((cosigner) =>
    hasAttested(cosigner, silence, statements, state.nowMs),
  );
  const again =
    'When the witness has been silent for long enough, the operator runs "holdfast deploy root" again';
  if (!attesters.some(({ text }) => state.keys.includes(text)))
    fail('not-allowed', `the request has no recent statement of silence by this cosigner. ${again}`);
  // Require the threshold. If fewer cosigners switched to the standby, both it and the witness might be left with
  // too few.
  if (attesters.length < standby.threshold)
    fail('not-allowed', `the request has recent statements of too few cosigners. ${again}`);
  return silence;
}
