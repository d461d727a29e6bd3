/**
 * Reads objects of an S3-compatible store, for s3.ts and s3-kept.ts. A download that breaks resumes where it stopped.
 */
import { fail, HoldfastError } from '../../protocol/base/errors.ts';
import { send } from './s3-answer.ts';
import { bytesOf, type S3Location } from './s3-request.ts';

/** The maximum number of attempts to resume a download without receiving a byte. */
const READS_MAX = 4;
/** The status of an answer with the rest of an object. */
const PARTIAL = 206;

/** @param from the first byte to read */
export async function* readObject(
  location: S3Location,
  name: string,
  query: Readonly<Record<string, string>> = {},
  from = 0,
): AsyncGenerator<Uint8Array> {
  let at = from;
  for (let tries = 1; ; tries += 1) {
    const answer = await send(location, 'GET', name, query, undefined, at);
    if (at > 0 && answer.statusCode !== PARTIAL)
      fail('unreachable', `${location.endpoint.host} interrupted the download, and cannot resume it`);
    try {
      for await (const chunk of bytesOf(location, answer)) {
        at += chunk.length;
        tries = 1;
        yield chunk;
      }
      return;
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code !== 'unreachable' || tries === READS_MAX) throw error;
    }
  }
}
