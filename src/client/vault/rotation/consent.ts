/**
 * Finds the data that a rotation would lose permanently, so that the person can be asked for consent
 * (docs/spec/rotation.md, invariant 3).
 */
import { type Code, type Evidence, HoldfastError } from '#protocol/base';
import { KEY_HISTORY, SECRETS } from '#protocol/registration';
import { type BackupKey, keeps } from '../account.ts';
import { type AppSecrets, mergeAppSecrets } from '../attachments/app-secrets.ts';
import { withoutDoubt } from '../causes.ts';
import { secretsIn } from '../changes/secrets.ts';
import type { AccountItem } from '../reading/items.ts';
import { isOccupied, type Slot } from '../reading/slots.ts';

/**
 * Returns the slots that the rotation cannot carry over, and that may be the only way to recover a key or secrets.
 * @param slots the slots of one or more fleets, the home fleet's first
 */
export function unopenedAmong(slots: readonly Slot[], keys: readonly BackupKey[]): readonly Slot[] {
  const occupied = slots.filter(isOccupied);
  let carried: AppSecrets = new Map();
  return occupied.filter((slot) => {
    if (slot.method === SECRETS) {
      const secrets = secretsIn(slot, keys);
      const merged = secrets && mergeAppSecrets(carried, secrets);
      carried = merged ?? carried;
      return merged === undefined;
    }
    // Ignore a key history that is alone in its fleet. A client of release 0.4 left it behind when it deleted
    // the account.
    if (slot.method === KEY_HISTORY && !occupied.some((other) => other !== slot && other.at === slot.at))
      return false;
    return !keys.some((key) => keeps(slot.registration, key));
  });
}

/** Thrown if a rotation would lose data, and the person must agree first. */
export class ConsentNeeded extends HoldfastError {
  /** The kinds of items that cannot be carried over. Empty if the rotation would drop the oldest keys instead. */
  readonly unopened: readonly AccountItem['kind'][];

  constructor(code: Code, message: string, evidence: Evidence, unopened: ConsentNeeded['unopened'] = []) {
    super(code, message, evidence);
    this.unopened = unopened;
  }

  /** Finds the `ConsentNeeded` in an error, even if an `InDoubt` wraps it because the rotation has begun. */
  static in(error: unknown): ConsentNeeded | undefined {
    const cause = withoutDoubt(error);
    return cause instanceof ConsentNeeded ? cause : undefined;
  }
}

/**
 * Stops the rotation if it would lose these slots without the person's consent.
 * @throws `not-allowed`, with the kinds of these slots in the evidence `unopened`
 */
export function requireConsent(slots: readonly Slot[], hasConsent: boolean): void {
  if (slots.length === 0 || hasConsent) return;
  const kinds = [...new Set(slots.map(({ method }) => method.kind))];
  const unopened = kinds.join(', ');
  throw new ConsentNeeded(
    'not-allowed',
    `a part of this account cannot be carried over (${unopened}), because it belongs to another key or differs between two fleets: pass that key, or agree to lose it`,
    { unopened },
    kinds,
  );
}

/** Stops a rotation that would lose the oldest keys. @param why names the limit */
export function requireConsentToDrop(why: string, earlierKeys: number): never {
  throw new ConsentNeeded('too-large', `${why}, so the oldest would be lost: that needs consent`, {
    earlierKeys,
  });
}
