/** What only operators and witnesses need: making roots, and the takeover by a standby witness. */

export { forEarlierReleases, withTakeover } from '../fleet/entry-successions.ts';
export {
  hasAttested,
  hasReplaced,
  type Silence,
  type SilenceState,
  silenceFor,
  silenceText,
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
