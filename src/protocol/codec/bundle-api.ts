/**
 * The HTTP messages that operators, nodes and clients exchange to publish fleet keys (docs/spec/transparency.md,
 * "Interfaces"). A bundle is always sent as the text that its digest covers, and never serialised again.
 *
 *   GET  /v1/bundle           the bundle
 *   POST /v1/bundle           a newer one
 *   POST /v1/entry            a candidate, for this node's signature
 *   GET  /v1/live?nonce=      what this node runs and serves, now
 */
import * as v from '../base/schema.ts';
import { nodeStatementJson } from './api-parts.ts';
import { id } from './values.ts';

/** The HTTP header by which a client names the bundle that it has: SHA-256 in hex, zeros for none. */
export const BUNDLE_HEADER = 'holdfast-bundle';

/** Maximum length of a signed entry, because a leaf of the log has at most 65,535 bytes. */
const ENTRY_LENGTH_MAX = 65_535;
const ROOT_LENGTH_MAX = 64 * 1024;
/** Maximum length of a request with a candidate. Escaped as JSON, a string may double its length. */
export const CANDIDATE_BYTES_MAX = 512 * 1024;

/** A fleet entry for a node to sign: the text that the entry-signing keys signed, and all roots but the first. */
export const candidate = v.strictObject({
  entry: v.text(ENTRY_LENGTH_MAX),
  roots: v.pipe(v.array(v.text(ROOT_LENGTH_MAX)), v.maxLength(64)),
});
export type Candidate = v.Output<typeof candidate>;

/** {node, signed, signature}: the node's `node/fleet-entry` or `node/live`. */
export const nodeStatement = nodeStatementJson;

/** `taken` means that the bundle was newer than the served one, and that the node serves it now. */
export const bundleReceipt = v.strictObject({ taken: v.boolean(), digest: id });
