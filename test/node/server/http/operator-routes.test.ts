/** Which secret opens which of the operator's routes on the public listener. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import express from 'express';
import { expect, onTestFinished, test } from 'vitest';
import { addOperatorRoutes } from '../../../../src/node/server/http/operator-routes.ts';
import { checksumOf, reportSecret, viewSecret } from '../../../../src/platform/files/installation.ts';
import { errorHandler } from '../../../../src/platform/http/responses.ts';

const SECRET = 'a'.repeat(64);
const DIGEST = checksumOf(SECRET);
const READ = ['/ready', '/metrics', '/shares', '/snapshots'];
const POSTED = ['/snapshot/beginSnapshot', '/snapshot/report', '/snapshot/testWebhooks'];
const silent = () => undefined;

async function pathsOpenTo(secret: string, secretDigest: string | undefined): Promise<string[]> {
  const page = { type: 'text/plain', text: async () => 'open' };
  const pages = Object.fromEntries([
    ...READ.map((path) => [path, page]),
    ...POSTED.map((path) => [path, { ...page, method: 'POST' }]),
  ]);
  const app = express();
  addOperatorRoutes(app, { pages, secretDigest }, (_request, _response, next) => next());
  app.use(errorHandler({ info: silent, warn: silent, error: silent }));
  const server = app.listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');

  const open: string[] = [];
  for (const path of [...READ, ...POSTED]) {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/operator${path}`;
    const method = POSTED.includes(path) ? 'POST' : 'GET';
    const answer = await fetch(url, { method, headers: { authorization: `Bearer ${secret}` } });
    if ((await answer.text()) === 'open') open.push(path);
  }
  return open;
}

test("the snapshot secret opens every route, and the admins' view secret only those that read", async () => {
  expect(await pathsOpenTo(SECRET, DIGEST)).toEqual([...READ, ...POSTED]);
  expect(await pathsOpenTo(viewSecret(DIGEST), DIGEST)).toEqual(READ);
});

test('no other secret opens a route, and none does at a node without a digest', async () => {
  for (const secret of [DIGEST, viewSecret(checksumOf('another')), reportSecret(DIGEST, 'publisher')])
    expect(await pathsOpenTo(secret, DIGEST)).toEqual([]);
  expect(await pathsOpenTo(viewSecret(''), undefined)).toEqual([]);
});
