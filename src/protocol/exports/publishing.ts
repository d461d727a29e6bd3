/** The takeover by a standby witness, and how an entry lists a token that has taken over. */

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
  requireStandbyWitness,
  rootKeyId,
  type StandbyWitness,
  signAsWitness,
  standbyWitnessOf,
  standbyWitnessSchema,
  takeoverOf,
  witnessIdOf,
} from '../trust/standby-witness.ts';
