/** Stands in for an S3 bucket, with a folder. It checks no signature, so your app must not use it. */
import { join } from 'node:path';
import { folderStorage } from '@holdfast/client/history/node';
import express from 'express';

/** Matches a user's folder, and in it a kind of object, such as `packs/`, with or without a name. */
const KEY = /^([a-z0-9]+)\/([a-z]+\/([a-z0-9][a-z0-9.-]*)?)$/;

export function trialBucket(folder: string): express.Handler[] {
  async function answer(request: express.Request, response: express.Response) {
    const [, user, name] = KEY.exec(String(request.query.prefix ?? request.path.slice(1))) ?? [];
    if (user === undefined) return response.sendStatus(400);
    const storage = folderStorage(join(folder, user));
    if (request.method === 'PUT')
      return response.send(await storage.put(name, request.body ?? new Uint8Array(), {}));
    if (request.method === 'DELETE') return response.send(await storage.delete(name, {}));
    if (request.query.prefix === undefined) return response.status(404).send('<Code>NoSuchKey</Code>');

    const objects = await storage.list(name, {});
    const contents = objects.map(
      (one) => `<Contents><Key>${one.name}</Key><Size>${one.bytes}</Size></Contents>`,
    );
    return response.send(
      `<ListBucketResult><IsTruncated>false</IsTruncated>${contents.join('')}</ListBucketResult>`,
    );
  }
  return [
    // Never serve an upload as a page: its script would run in the app's origin, which has the key.
    express.static(folder, { redirect: false, setHeaders: (response) => response.type('bin') }),
    express.raw({ type: () => true, limit: '256mb' }),
    answer,
  ];
}
