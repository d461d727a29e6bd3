/**
 * Determines which security properties a fleet entry may claim for a token. No call shows whether a token is
 * hardware, or whether its objects can be rolled back. So a token that is not known gets the weakest claims, and
 * none gets class `device` by its name: an HA group answers as one HSM, while its members can diverge. A ceremony
 * may record evidence for stronger claims.
 */

import { fail } from '#protocol/base';
import { type Identity, type Profile, recognise } from '../profiles.ts';

export interface Claims {
  /**
   * `device`: token objects are in the HSM, and cannot be rolled back. `host`: they may be, as files on the
   * host are. After a start the node then votes only when the others vouch for it.
   */
  readonly class: 'device' | 'host';
  /** Whether the token must be assumed to protect nothing. Clients refuse it unless told otherwise. */
  readonly simulated: boolean;
}

/**
 * Returns the claims that hold without a ceremony's evidence.
 * @param chosen the configured profile, which can only weaken them
 */
export function claimsOf(info: Identity, chosen: Profile): Claims {
  return { class: 'host', simulated: recognise(info).software !== false || chosen.software === true };
}

interface Named {
  readonly manufacturer: string;
  readonly model: string;
}

type Listed = Claims & Pick<Named, 'model'>;

const profileOf = ({ manufacturer, model }: Named): Profile =>
  recognise({ manufacturerID: manufacturer, model });

/**
 * Whether the token may be hardware or software, and so counts as simulated until a ceremony says otherwise.
 */
export const isUnknown = (token: Named): boolean => profileOf(token).software === undefined;

/** Whether the token is a Luna HA group. Its members can diverge, and deleted objects can return. */
export const isHaGroup = ({ model }: Pick<Named, 'model'>): boolean => model.startsWith('LunaVirtual');

/** Returns the claims that people made for a token, weakened where its profile shows that they are false. */
export function claimsWithin(token: Named, made: Claims): Claims {
  const { software = false, objectsOnHost = false } = profileOf(token);
  return { class: objectsOnHost ? 'host' : made.class, simulated: software || made.simulated };
}

/**
 * Returns the claims and the model that a fleet entry must list for a token that a ceremony has recorded. Entries
 * repeat the recorded model, because a model is only descriptive and an update can change it. The recorded claims
 * hold unless they are known to be false.
 */
export function listedAs(token: Named, recorded: Listed): Listed {
  const claims = claimsWithin(token, recorded);
  // Force class `host` only if the token has joined an HA group since the ceremony. Earlier releases recorded
  // HA groups with class `device`, and those entries are still active.
  const hasJoinedGroup = isHaGroup(token) && !isHaGroup(recorded);
  return { ...claims, ...(hasJoinedGroup && { class: 'host' }), model: recorded.model };
}

/** @throws `configuration` if a new ceremony must not record these claims */
export function requireClaimable(token: Named, made: Claims): void {
  const { manufacturer, model } = token;
  const within = claimsWithin(token, made);
  if (within.simulated !== made.simulated)
    fail('configuration', 'hardware: this is a software token', { manufacturer, model });
  if (made.class === 'device' && (within.class === 'host' || isHaGroup(token)))
    fail(
      'configuration',
      'hardware.class: the objects of this token can be rolled back, so its class is host',
      { manufacturer, model },
    );
}
