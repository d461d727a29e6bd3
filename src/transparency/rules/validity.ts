/** The limits on an entry's validity period. */

import { DAY_MS } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import type { RuleResult } from '#protocol/trust';
import { isoTime, violation } from '#protocol/trust';

/** Keys that nobody renews must expire. This allows a ceremony each year, with a month to spare. */
const VALIDITY_DAYS_MAX = 400;

/** `validity`: the entry is valid now, and for at most 400 days. */
export function checkValidity({ validFrom, validUntil }: FleetEntry, nowMs: number): RuleResult {
  const days = (validUntil - validFrom) / DAY_MS;
  if (days > VALIDITY_DAYS_MAX)
    return violation('the entry is valid for too long', { days, max: VALIDITY_DAYS_MAX });
  if (nowMs < validFrom) return violation('the entry is not valid yet', { validFrom: isoTime(validFrom) });
  if (nowMs >= validUntil)
    return violation('the entry is not valid any more', { validUntil: isoTime(validUntil) });
  return undefined;
}
