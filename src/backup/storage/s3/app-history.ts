/** Reads an app's history from a bucket, with the settings of this machine. */
import { GetObjectCommand } from '@aws-sdk/client-s3';
import type { HistoryStorage } from '#client/history';
import { fail, readAtMost } from '#protocol/base';
import { S3Bucket } from './client.ts';
import { statusOf, unlessStatus } from './errors.ts';
import { s3Settings } from './settings.ts';
import { list } from './target.ts';

const BEYOND_THE_END = 416;

export async function historyInBucket(bucketName: string, prefix: string): Promise<HistoryStorage> {
  const bucket = new S3Bucket(bucketName, await s3Settings());
  const refuse = async (): Promise<never> => fail('not-allowed', 'the CLI can only read a history');
  return {
    copies: true,
    put: refuse,
    delete: refuse,

    get(name, { offset, length }) {
      const input = {
        Bucket: bucketName,
        Key: `${prefix}${name}`,
        Range: `bytes=${offset}-${offset + length - 1}`,
      };
      const reading = bucket.send(
        input.Key,
        async (client, options) => {
          const { Body } = await client.send(new GetObjectCommand(input), options);
          return readAtMost({ body: Body?.transformToWebStream() ?? null }, length);
        },
        { isTransfer: true, streams: true },
      );
      return reading.catch((error) =>
        statusOf(error) === BEYOND_THE_END ? new Uint8Array() : unlessStatus(404)(error),
      );
    },

    async list(folder) {
      const objects = (await list({ bucket, prefix }, `${prefix}${folder}`)).flatMap(
        ({ Contents = [] }) => Contents,
      );
      return objects.map(({ Key = '', Size = 0 }) => ({ name: Key.slice(prefix.length), bytes: Size }));
    },
  };
}
