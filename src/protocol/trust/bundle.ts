/**
 * Bundles: everything that a client needs to check a fleet entry offline, as one line of JSON
 * (docs/spec/transparency.md, "Bundle"). Nodes send it with their answers, and evidence folders contain it. Its
 * parts are the texts that were signed or logged, unchanged.
 *
 *   bundle digest = SHA-256( the line's UTF-8 bytes, without a line feed )
 */

import { type Id, utf8 } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import * as v from '../base/schema.ts';
import { hash } from '../statements/signed.ts';

const BUNDLE_TYPE = 'holdfast/bundle/v1';
export const BUNDLE_BYTES_MAX = 256 * 1024;

const schema = v.strictObject({
  type: v.literal(BUNDLE_TYPE),
  entry: v.string(),
  proof: v.string(),
  roots: v.array(v.string()),
});

export interface BundleParts {
  /** The signed entry, which is a leaf of the log. */
  readonly entry: string;
  /** A tlog-proof with the checkpoint and all cosignatures. */
  readonly proof: string;
  /** All roots after the first one. */
  readonly roots: readonly string[];
}

/**
 * A fleet entry with its proofs, as nodes serve it. Only its form is checked; call `verifyBundle` before you
 * trust it.
 */
export interface Bundle extends BundleParts {
  /** The line as shipped, without a line feed. */
  readonly line: string;
  readonly digest: Id;
}

/**
 * Parses a bundle. It checks only the form; call `verifyBundle` before you trust it.
 * @param text the line, with or without its line feed
 * @returns the parts of the bundle, its line and its digest
 * @throws `malformed`, `too-large`
 * @example
 * const { digest } = parseBundle(await readFile('bundle.json', 'utf8'));
 */
export function parseBundle(text: string): Bundle {
  const line = text.endsWith('\n') ? text.slice(0, -1) : text;
  // Checks the length twice, so that a much too long text is not even encoded.
  if (line.length > BUNDLE_BYTES_MAX)
    fail('too-large', `a bundle has at most ${BUNDLE_BYTES_MAX} bytes`, { got: line.length });
  const bytes = utf8(line);
  if (bytes.length > BUNDLE_BYTES_MAX)
    fail('too-large', `a bundle has at most ${BUNDLE_BYTES_MAX} bytes`, { got: bytes.length });
  const { entry, proof, roots } = v.decodeJson(
    schema,
    v.parseJson(line, 'the bundle'),
    'the bundle',
    'the line',
  );
  // Accepts only one encoding. A bundle is identified by its digest, and two parsers must not read it
  // differently.
  if (serialise({ entry, proof, roots }) !== line)
    return fail('malformed', 'the bundle is not in canonical form');
  return { entry, proof, roots, line, digest: hash(bytes) };
}

/** @throws `malformed`, `too-large` */
export function makeBundle(parts: BundleParts): Bundle {
  return parseBundle(serialise(parts));
}

function serialise({ entry, proof, roots }: BundleParts): string {
  return JSON.stringify({ type: BUNDLE_TYPE, entry, proof, roots });
}
