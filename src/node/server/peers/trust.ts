/**
 * Decides whom a node trusts as a peer: only the identity keys that the fleet entry names. A node signs the
 * certificate of its TLS key with its identity key (core/tls.ts). This file makes the trust
 * anchor for each node, against which OpenSSL checks that certificate.
 *
 * A trust anchor is a name and a public key (RFC 5280, section 6.1.1 d). Both follow from the entry, so every
 * node makes the anchors itself. Path validation does not check the anchor's own signature, so it is all
 * zeros.
 *
 *   anchor  issuer = subject = CN=<node id>    key: the identity key    CA
 *   link    subject = CN=<id of that key>      key: a successor's       CA, signed by the identity key before
 *   leaf    issuer = CN=<id of its signer>     key: the TLS key         signed by the last of these, for days
 */

import type { X509Certificate } from 'node:crypto';
import { keyObject, NO_END_MS, writeCertificate } from '#platform/system';

import { fail, type Id } from '#protocol/base';
import type { Fleet, FleetNode } from '#protocol/fleet';

/** @returns the trust anchor of a node in PEM */
export function anchorOf({ id, identityKey: publicKey }: FleetNode): Promise<string> {
  const fields = { issuer: id, subject: id, notBeforeMs: 0, notAfterMs: NO_END_MS, publicKey };
  return writeCertificate({ kind: 'authority', ...fields }, async () => new Uint8Array(64));
}

export function anchorsOf({ nodes }: Fleet): Promise<string[]> {
  return Promise.all(nodes.map(anchorOf));
}

/**
 * Finds out which node a TLS peer is: it follows the signatures from the leaf up to an identity key of the
 * entry, and ignores all names. OpenSSL has verified a path, and that the peer holds the TLS key. (Attack: a
 * node sends the links of another node after its own leaf.)
 * @param certificates the leaf, and the links of a successor
 * @throws `not-signed` if they lead to no node of the fleet
 */
export function identify(certificates: readonly X509Certificate[], { nodes }: Fleet): Id {
  for (const [i, certificate] of certificates.entries()) {
    const peer = nodes.find(({ identityKey }) => certificate.verify(keyObject(identityKey)));
    if (peer !== undefined) return peer.id;
    const issuer = certificates[i + 1];
    if (!issuer?.ca || !certificate.verify(issuer.publicKey)) break;
  }
  return fail('not-signed', 'the TLS certificate of the peer belongs to no node of this fleet');
}
