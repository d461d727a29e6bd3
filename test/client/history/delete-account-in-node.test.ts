/** In Node, `deleteAccount` reaches nodes whose certificates come from the authority in the profile's `ca`. */
import '../fast-crypto.ts';
import { ECDH, generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { deleteAccount } from '../../../src/client/platforms/node/history/server.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { makeTlsCertificates } from '../../../src/operator/local/certificates.ts';
import { HOUR_MS } from '../../../src/protocol/base/durations.ts';

const pair = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const point = pair.publicKey.export({ format: 'der', type: 'spki' }).subarray(-65);
const tlsKey = ECDH.convertKey(point, 'prime256v1', undefined, undefined, 'compressed') as Buffer;
const certificates = await makeTlsCertificates(
  [{ name: 'node', tlsKey }],
  Date.now() - HOUR_MS,
  Date.now() + HOUR_MS,
);
const { fetch, profile, ...options } = new MemoryFleet().optionsFor('dana');

/** Puts a TLS server in front of a node in memory. @returns the server's address */
async function serve(node: string): Promise<string> {
  const tls = {
    key: pair.privateKey.export({ format: 'pem', type: 'pkcs8' }),
    cert: certificates.servers.get('node'),
  };
  const server = createServer(tls, async (request, response) => {
    const headers = { authorization: String(request.headers.authorization) };
    const answer = await fetch(`${node}${request.url}`, { headers, body: await text(request) });
    response.writeHead(answer.status).end(await (answer as Response).text());
  });
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("deleteAccount trusts the profile's ca, and fails without it", async () => {
  let { entry } = profile as { entry: string };
  for (const [node] of entry.matchAll(/https:[^"]+/g)) entry = entry.replace(node, await serve(node));
  const deleteWith = (trust: object) =>
    deleteAccount(
      { user: 'dana' },
      {
        optionsFor: () => ({ ...options, profile: { ...(profile as object), entry, ...trust } }),
        histories: { lastUploadMs: async () => 0, deleteAccount: async () => undefined },
        notify: async () => undefined,
        save: async () => true,
      },
    );
  expect(await deleteWith({ ca: certificates.authority })).toMatchObject({ outcome: 'done' });
  await expect(deleteWith({})).rejects.toThrow(/certificate/);
});
