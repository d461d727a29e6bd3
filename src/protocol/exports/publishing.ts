/** What only operators and witnesses need: making roots, and the takeover by a standby witness. */

export { forEarlierReleases, withTakeover } from '../fleet/entry-successions.ts';
export { assembleRoot, makeRoot, serialiseRoot } from '../trust/make-root.ts';
export {
  hasAttested,
  hasReplaced,
  heartbeatText,
  type Observation,
  observe,
  observedSilence,
  openHeartbeat,
  type Silence,
  type SilenceState,
  silenceFor,
  silenceText,
  witnessUrlOf,
} from '../trust/silence.ts';
export {
  draftTakeover,
  hasWitness,
  isTakeoverOf,
  requireStandby,
  rootKeyId,
  type Standby,
  signAsWitness,
  standbyOf,
  standbySchema,
  takeoverOf,
  witnessIdOf,
} from '../trust/standby.ts';
export { policyOf } from '../trust/tlog-policy.ts';
