/**
 * Finds the current root, starting from the pinned one (TUF specification 1.0, section 5.3). The next root must
 * have the next version, and must be signed by a threshold of the previous root's keys *and* of its own. root.ts
 * explains why that takes both the operator and the witness. If either party's keys are permanently lost, the app
 * must ship with a new pinned root. A pinned root takes precedence over the root that the client last saw, unless
 * the seen root is newer.
 *
 * verdict.ts, the witness and the operator use this. Roots are made in src/operator/ceremony.
 */
import { equalBytes } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import { type VerifyBytes, verifyEd25519 } from '../tlog/ed25519.ts';
import { parseRoot, type Root } from './root.ts';

export interface RootSources {
  /** The pinned root, built into or configured in the client: root.json of any version. */
  readonly pinned: string;
  /** The latest root that this client has followed. */
  readonly seen?: string | undefined;
  /** Roots in order, as a bundle carries them. Those that the client already has are skipped. */
  readonly chain: readonly string[];
}

/**
 * Returns the latest root of the chain. The caller checks whether it has expired.
 * @throws `malformed`, `too-large`; `not-signed` for too few signatures, a gap, or another chain
 */
export function openRoots(sources: RootSources): Root {
  return openRootsWith(sources, verifyEd25519);
}

/** As `openRoots`, with the caller's Ed25519. */
export function openRootsWith({ pinned, seen, chain }: RootSources, ed25519: VerifyBytes): Root {
  const start = newer(
    openRootWith(pinned, ed25519),
    seen === undefined ? undefined : openRootWith(seen, ed25519),
  );
  let current = start;
  let previous: Root | undefined;
  for (const next of chain.map(parseRoot)) {
    if (previous !== undefined && next.version !== previous.version + 1)
      fail('not-signed', 'the chain of roots has a gap', gap(previous, next));
    previous = next;
    if (next.version < start.version) continue;
    if (next.version === start.version) {
      // Somebody with root keys that were replaced since can sign another root of this version. Refuse a bundle
      // that carries such a fork.
      if (!equalBytes(next.signedBytes, start.signedBytes))
        fail('not-signed', 'this chain of roots differs from the one that is pinned or was seen', {
          version: next.version,
        });
      continue;
    }
    current = verifyNextRootWith(current, next, ed25519);
  }
  return current;
}

/** Parses one root, and checks that a threshold of its own keys signed it. @throws as `openRoots` */
export function openRoot(text: string): Root {
  return openRootWith(text, verifyEd25519);
}

function openRootWith(text: string, ed25519: VerifyBytes): Root {
  // An editor may have added a byte order mark or line ends.
  const root = parseRoot(text.trim());
  requireSigned(root, root, ed25519);
  return root;
}

/** @throws `not-signed` unless `next` follows `current` by TUF's rule */
export function verifyNextRoot(current: Root, next: Root): Root {
  return verifyNextRootWith(current, next, verifyEd25519);
}

function verifyNextRootWith(current: Root, next: Root, ed25519: VerifyBytes): Root {
  if (next.version !== current.version + 1)
    fail('not-signed', 'the chain of roots has a gap', gap(current, next));
  requireSigned(next, current, ed25519);
  requireSigned(next, next, ed25519);
  // Fleet ids and account ids depend on the namespace, so nothing would carry over to another one.
  if (next.namespace !== current.namespace)
    fail('not-signed', 'a root changes the namespace', { got: next.namespace, expected: current.namespace });
  return next;
}

function gap(before: Root, after: Root) {
  return { version: after.version, expected: before.version + 1 };
}

function newer(pinned: Root, seen: Root | undefined): Root {
  return seen !== undefined && seen.namespace === pinned.namespace && seen.version > pinned.version
    ? seen
    : pinned;
}

/**
 * @throws `not-signed` unless a threshold of the keys of `by` signed `root`, or if one of their signatures is
 * wrong
 */
function requireSigned(root: Root, by: Root, ed25519: VerifyBytes): void {
  const signers = new Set<string>();
  for (const { keyId, signature } of root.signatures) {
    const key = by.keys.get(keyId);
    if (key === undefined) continue;
    if (!ed25519(key, root.signedBytes, signature))
      fail('not-signed', 'a signature of a root does not verify', { version: root.version, keyId });
    signers.add(keyId);
  }
  if (signers.size < by.threshold)
    fail('not-signed', `too few keys of root version ${by.version} signed root version ${root.version}`, {
      got: signers.size,
      expected: by.threshold,
    });
}
