/** Checks an entry as the witness will, before it is submitted. */

export { checkDraft } from '../rules/draft.ts';
export { isSameRestore } from '../rules/entry-history.ts';
export { containsKey } from '../witness/admission/attested-key.ts';
