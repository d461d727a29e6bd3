/**
 * An ACME server after RFC 8555, section 7.4, whose certificates last 90 days by the clock of this process. Pebble is
 * written in Go, and ignores libfaketime. This one verifies nothing, and has authorised every name in advance:
 * acme.test.ts tries the challenge.
 */
import { createPublicKey, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import express from 'express';
import { type Authority, certify, keyOfRequest, makeAuthorityKey } from '../../src/operator/authority.ts';
import { validFor } from '../../src/operator/deployment/certificates/certificates.ts';

const HOST = { name: 'localhost', hosts: ['localhost'] };

export async function startAcmeServer(authority: Authority) {
  const key = makeAuthorityKey();
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' });
  const app = express().use(express.json({ type: 'application/jose+json' }));
  const cert = await certify(authority, { ...HOST, publicKey }, validFor(825));
  const server = createServer({ cert, key: key.export({ type: 'pkcs8', format: 'pem' }) }, app);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const at = (path: string) => `https://localhost:${(server.address() as AddressInfo).port}/${path}`;

  const identifier = { type: 'dns', value: HOST.name };
  const order = {
    identifiers: [identifier],
    authorizations: [at('authorization')],
    finalize: at('finalize'),
  };
  const issued: string[] = [];
  app.use((_, response, next) => {
    response.set('Replay-Nonce', randomUUID());
    next();
  });
  app.get('/directory', (_, response) =>
    response.json({ newNonce: at('nonce'), newAccount: at('account'), newOrder: at('order') }),
  );
  app.head('/nonce', (_, response) => response.end());
  app.post('/account', (_, response) =>
    response.status(201).location(at('account')).json({ status: 'valid' }),
  );
  app.post('/order', (_, response) =>
    response
      .status(201)
      .location(at('order'))
      .json({ ...order, status: 'ready' }),
  );
  app.post('/authorization', (_, response) => response.json({ status: 'valid', identifier, challenges: [] }));
  app.post('/finalize', async ({ body }, response) => {
    const { csr } = JSON.parse(Buffer.from(body.payload, 'base64url').toString());
    const publicKey = keyOfRequest(Buffer.from(csr, 'base64url').toString('base64'));
    const count = issued.push(await certify(authority, { ...HOST, publicKey }, validFor(90)));
    response.json({ ...order, status: 'valid', certificate: at(`certificate/${count - 1}`) });
  });
  app.post('/certificate/:index', ({ params }, response) =>
    response.type('application/pem-certificate-chain').send(issued[Number(params.index)]),
  );
  return { directory: at('directory'), close: () => server.close() };
}
