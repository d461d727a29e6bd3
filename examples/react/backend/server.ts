/** The app's backend. It serves the page, and lets each user's browsers reach their own backups. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { historyHandler } from '@holdfast/client/history/server';
import express from 'express';
import { createServer } from 'vite';
import { trialBucket } from './trial-bucket.ts';

const { PORT = '5173', BUCKET_FOLDER = 'bucket', PROFILE_FILE } = process.env;
const url = new URL(`http://localhost:${PORT}`);

// Name your own S3 bucket here, turn its versioning on, and set a quota.
const histories = historyHandler({
  bucket: { url: `${url}bucket`, accessKeyId: 'trial', secretAccessKey: 'trial', isVersioned: false },
  quotaBytes: Number.POSITIVE_INFINITY,
});

/** Check your own session here. The trial believes any name. */
const userOf = (request: express.Request) => request.get('authorization')?.match(/^Bearer ([a-z0-9]+)$/)?.[1];

const app = express();
// Browsers keep data for each origin, so the app must have only one.
app.use((request, response, next) => (request.host === url.host ? next() : response.redirect(url.href)));
app.post('/history', express.text({ type: 'application/json' }), async (request, response) => {
  const answer = await histories.handle(
    new Request(url, { method: 'POST', body: request.body }),
    userOf(request),
  );
  response.status(answer.status).json(await answer.json());
});
app.use('/bucket', trialBucket(BUCKET_FOLDER));

const server = app.listen(Number(PORT), '127.0.0.1');
await once(server, 'listening');
const vite = await createServer({
  define: { PROFILE: PROFILE_FILE ? readFileSync(PROFILE_FILE, 'utf8') : 'null' },
  server: { middlewareMode: true, hmr: { server } },
});
app.use(vite.middlewares);
process.stdout.write(`The notes app is at ${url}\n`);
