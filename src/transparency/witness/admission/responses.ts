/**
 * The JSON responses of a log to its operator, for an entry that it admitted or refused. They list each item
 * of the admission policy.
 */

import { errorBody } from '#protocol/api';
import * as v from '#protocol/schema';

export const admissionItem = v.object({
  item: v.string(),
  /** `unchecked`: the item was not checked, because an item before it failed. Never treat it as passed. */
  result: v.picklist(['passed', 'failed', 'unchecked']),
  /** The rule's description or, if it failed, the reason. */
  words: v.string(),
  evidence: v.record(v.string(), v.union([v.string(), v.number(), v.boolean()])),
});
export type AdmissionItem = Readonly<v.Output<typeof admissionItem>>;

/** Status 200. `items` is empty if the log already had the entry. */
export const admitted = v.object({ index: v.int(0), checkpoint: v.string(), items: v.array(admissionItem) });

/** Status 422. The message names the first item that failed. */
export const notAdmitted = v.object({ ...errorBody.entries, items: v.array(admissionItem) });
