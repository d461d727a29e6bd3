/** A storage behind the app's server, which runs `historyHandler`. */
import { decodeText } from '#protocol/api';
import { fail, fromUtf8, toBase64 } from '#protocol/base';
import { exchange, type TransportOptions } from './exchange.ts';
import { presignedStorage, type Signer } from './presigned.ts';
import { CHECKSUM_HEADER, type SignedBatch, type SigningRequest, signedSchema } from './signing-api.ts';
import { FOLDERS, type HistoryStorage, isObjectName } from './storage.ts';
import { UrlBatcher } from './url-batcher.ts';

/** Options of `serverStorage`. */
export interface ServerStorageOptions extends TransportOptions {
  /** Where the app's server runs `historyHandler`. */
  readonly url: string;
  /** Gives the headers of the app's login. Only that server gets them. */
  readonly headers?: () => Record<string, string> | Promise<Record<string, string>>;
  /** Computes the checksum of an upload. An engine without WebCrypto sends none unless you pass this. */
  readonly sha256?: (data: Uint8Array) => Uint8Array | Promise<Uint8Array>;
}

/**
 * How many objects of each listing get their URLs signed in advance. A scheduled backup reads or deletes only the
 * newest few, and those of the oldest day.
 */
const SIGNED_AHEAD = { newest: 16, oldest: 2 };

const UNAVAILABLE = 503;

async function webSha256(data: Uint8Array): Promise<Uint8Array | undefined> {
  const digest = await globalThis.crypto?.subtle?.digest('SHA-256', data as Uint8Array<ArrayBuffer>);
  return digest && new Uint8Array(digest);
}

/**
 * Keeps a history in the bucket of the app's server. Make a new one when another person logs in.
 * @param options the server's address, and the login
 * @returns a storage for `openHistory`
 * @throws `malformed` without an address; its calls throw `unreachable`, `disk-full` for the quota,
 *   `pass-refused` for the login, or `configuration`
 * @example
 * const storage = serverStorage({ url, headers: async () => ({ authorization: `Bearer ${await login()}` }) });
 */
export function serverStorage(options: ServerStorageOptions): HistoryStorage {
  if (typeof options?.url !== 'string') fail('malformed', '"url" must be the address of your historyHandler');
  const { sha256 = webSha256 } = options;
  let isVersioned = false;
  let firstPrefix: string | undefined;
  let refusal: string | undefined;
  const batcher = new UrlBatcher(async (requests, signal) => {
    const { urls, error, versioned, prefix } = await askServer(options, requests, signal);
    firstPrefix ??= prefix;
    // Stop if the user has changed. Otherwise half of a backup would land in each person's part of the
    // bucket.
    if (prefix !== firstPrefix)
      fail('pass-refused', 'somebody else is logged in now: connect again for that account');
    isVersioned = versioned;
    refusal = error;
    return urls;
  });
  const expectUseOf = (name: string): void => {
    for (const operation of ['get', 'delete']) batcher.expect({ operation, name });
  };

  const sign: Signer = async (given, { body, freesSpace, isRetry, signal }) => {
    const digest = body?.length ? await sha256(body) : undefined;
    const request = { ...given, freesSpace, sha256: digest && toBase64(digest) } as SigningRequest;
    if (isRetry) batcher.forget(request);
    const url = await batcher.urlOf(request, signal);
    // Set the evidence `tries`, which stops retries, because a retry would get the same answer.
    if (!url && refusal !== undefined)
      fail('unreachable', `the app's server answers: ${refusal}`, { status: UNAVAILABLE, tries: 1 });
    if (!url) fail('disk-full', `the quota has no room for ${given.name}: prune, or back up less`);
    return { url, headers: request.sha256 ? { [CHECKSUM_HEADER]: request.sha256 } : {} };
  };

  const storage = presignedStorage(sign, options);
  return {
    ...storage,
    keepsDeleted: () => isVersioned,
    put(name, bytes, call) {
      expectUseOf(name);
      const [, condemned] = /^intents\/([^.]+)/.exec(name) ?? [];
      if (condemned) batcher.expect({ operation: 'delete', name: `packs/${condemned}` });
      return storage.put(name, bytes, call);
    },
    async list(prefix, call) {
      for (const folder of FOLDERS) batcher.expect({ operation: 'list', name: `${folder}/` });
      const objects = await storage.list(prefix, call);
      const likely = [...objects.slice(0, SIGNED_AHEAD.oldest), ...objects.slice(-SIGNED_AHEAD.newest)];
      for (const { name } of likely) if (isObjectName(name)) expectUseOf(name);
      return objects;
    },
  };
}

async function askServer(
  options: ServerStorageOptions,
  requests: readonly SigningRequest[],
  signal: AbortSignal | undefined,
): Promise<SignedBatch> {
  const failure = "the app's server signed no URL";
  const headers = { ...(await options.headers?.()), 'content-type': 'application/json' };
  const init = { method: 'POST', headers, body: JSON.stringify({ requests }) };
  const expected = [401, UNAVAILABLE];
  const { status, body } = await exchange(options, options.url, { init, signal, failure, expected });
  if (status === 401) fail('pass-refused', `${failure}: nobody is logged in`);
  try {
    return decodeText(signedSchema, fromUtf8(body), 'its answer');
  } catch (error) {
    // The server is down, or something else answered, such as the login page of a network.
    const why = status === UNAVAILABLE ? `HTTP ${status}` : 'the answer is not that of historyHandler';
    return fail('unreachable', `${failure}: ${why}`, {}, error);
  }
}
