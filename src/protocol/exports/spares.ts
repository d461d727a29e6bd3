/** The succession of a site's HSM tokens: its spares, their drills, and which token is active. */

export {
  DRILL_FORMAT,
  type DrillShare,
  drillEnd,
  drillHeader,
  drillShare,
  drillShareOf,
} from '../codec/drill.ts';
export {
  encodeSuccession,
  type Incarnation,
  incarnationWith,
  parseSuccession,
  pinSuccession,
  type Succession,
  type SuccessionStep,
  successionFileName,
  verifySuccession,
} from '../codec/succession.ts';
export { incarnationInForce, pinTokens } from '../fleet/entry-successions.ts';
export type { Spare, Spares } from '../fleet/spares.ts';
export {
  destroyedStatement,
  isAbsent,
  LACKING_UNKNOWN,
  namedTokensOf,
  possibleWithdrawalsOf,
  replacementsOf,
  successionOf,
  tokensOf,
  withdrawnOf,
} from '../fleet/tokens.ts';
