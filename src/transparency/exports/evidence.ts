/** Composing and checking the evidence that an operator publishes. */

export { auditBundle } from '../audit/bundle.ts';
export { changesBetween } from '../audit/changes.ts';
export { verifyLive } from '../audit/live.ts';
export { reportOf } from '../audit/report.ts';
export { describeThreshold, lacksThreshold, OPERATOR_RUNS_LOG } from '../audit/root-terms.ts';
export { parseList } from '../evidence/checksums.ts';
export { signList } from '../evidence/checksums-signature.ts';
export { type Composed, compose, type PublicationInput } from '../evidence/compose.ts';
export { BRAND, htmlPage, Markup, markup } from '../evidence/html.ts';
export { filesNamedBy, nameOf } from '../evidence/named-files.ts';
export { type About, BUNDLE_FILE, folderName, LIST_FILE, LIST_NOTE_FILE } from '../evidence/publication.ts';
export { INDEX_FILE, indexFiles, type Listed, parseIndex } from '../evidence/site-index.ts';
export { type TokenNotice, tokenNoticeOf, UNSIGNED } from '../evidence/texts.ts';
