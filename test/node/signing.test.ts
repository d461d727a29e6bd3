/** What the core signs beside statements, checked by implementations that are not ours. */
import { hash, X509Certificate } from 'node:crypto';
import { createSigner, createVerifier, httpbis } from 'http-message-signatures';
import { describe, expect, it } from 'vitest';
import { issueLeaf, requireHandshake } from '../../src/node/core/tls.ts';
import { anchorOf } from '../../src/node/server/peers/trust.ts';
import { signedHeaders, signerOf } from '../../src/platform/http/message-signatures.ts';
import { keyObject } from '../../src/platform/x509.ts';
import { concatBytes, utf8 } from '../../src/protocol/base/bytes.ts';
import { keyId } from '../../src/protocol/statements/signed.ts';
import { newFleet, newPair, signWith } from './server/http/fleet.ts';

it.each(['2026-06-01', '2049-12-30'])(
  "OpenSSL accepts a node's leaf certificate issued on %s under the node's trust anchor",
  async (day) => {
    const { fleet, nodes } = newFleet();
    const node = nodes[0]!;
    const anchor = new X509Certificate(await anchorOf(fleet.nodes[0]!));
    const request = { node: node.id, tlsKey: node.tls.publicKey, sign: signWith(node.identity.privateKey) };
    // Enough for signatures whose numbers begin with a zero byte.
    for (let i = 0; i < 300; i += 1) {
      const leaf = new X509Certificate(await issueLeaf({ ...request, clock: () => Date.parse(day) }));
      expect([leaf.checkIssued(anchor), leaf.verify(anchor.publicKey), leaf.ca]).toEqual([true, true, false]);
      expect(leaf.validToDate.getTime() - Date.parse(day)).toBe(7 * 86_400_000);
    }
  },
);

describe('the TLS key', () => {
  const verifyOf = (side: string, hashBytes: number) =>
    concatBytes(utf8(`${' '.repeat(64)}TLS 1.3, ${side} CertificateVerify\0`), new Uint8Array(hashBytes));
  const keyExchange = concatBytes(new Uint8Array(64), Uint8Array.of(3, 0, 29, 32), new Uint8Array(32));

  it('signs TLS 1.3 handshakes, and TLS 1.2 ones only if it is the key that clients see', () => {
    for (const bytes of [verifyOf('server', 32), verifyOf('client', 48)]) requireHandshake(bytes, false);
    requireHandshake(keyExchange, true);
    expect(() => requireHandshake(keyExchange, false)).toThrow('only handshakes');
  });

  it.each([
    ['another context', verifyOf('nobody', 32)],
    ['more than a hash', verifyOf('server', 49)],
    ['a longer key exchange', concatBytes(keyExchange, Uint8Array.of(0))],
    ['nothing', new Uint8Array()],
  ])('does not sign %s', (_, bytes) => {
    expect(() => requireHandshake(bytes, true)).toThrow('only handshakes');
  });
});

describe('message signatures (RFC 9421)', () => {
  const { privateKey, publicKey } = newPair();
  const [id, body, algorithm] = [keyId(publicKey), '{"a":1}', 'ecdsa-p256-sha256'];
  const request = { method: 'POST', url: 'https://service.example/' };
  const byLibrary = async (fields: string[], more = {}) => {
    const headers = {
      'content-type': 'text/json',
      'content-digest': `sha-256=:${hash('sha256', body, 'base64')}:`,
    };
    const key = createSigner(privateKey, algorithm, id);
    const signed = await httpbis.signMessage({ key, fields, ...more }, { ...request, headers });
    return Object.fromEntries(
      Object.entries(signed.headers).map(([name, value]) => [name.toLowerCase(), value]),
    );
  };

  it('that we make verify in a third-party library', async () => {
    const headers = await signedHeaders(body, { publicKey, sign: signWith(privateKey) });
    const keyLookup = async () => ({
      id,
      algs: [algorithm],
      verify: createVerifier(keyObject(publicKey), algorithm),
    });
    const config = { keyLookup, requiredFields: ['content-digest'], requiredParams: ['created'] };
    expect(await httpbis.verifyMessage(config, { ...request, headers })).toBe(true);
  });

  it('from a third-party library verify in our code, for that body and key only', async () => {
    const headers = await byLibrary(['@method', 'content-type', 'content-digest']);
    expect(await signerOf({ headers, body }, [newPair().publicKey, publicKey])).toBe(id);
    await expect(signerOf({ headers, body: '{"a":2}' }, [publicKey])).rejects.toMatchObject({
      code: 'not-signed',
    });
    await expect(signerOf({ headers, body }, [newPair().publicKey])).rejects.toMatchObject({
      code: 'not-signed',
    });
  });

  it.each([
    ['leave out the digest', () => byLibrary(['content-type'])],
    ['have expired', () => byLibrary(['content-digest'], { paramValues: { expires: new Date(1_000) } })],
    [
      'are over other headers',
      async () => ({ ...(await byLibrary(['content-type', 'content-digest'])), 'content-type': 'x' }),
    ],
    ['are missing', async () => ({})],
  ])('are refused if they %s', async (_, headers) => {
    await expect(signerOf({ headers: await headers(), body }, [publicKey])).rejects.toMatchObject({
      code: 'not-signed',
    });
  });
});
