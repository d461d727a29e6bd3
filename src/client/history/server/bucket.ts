/** The server's access to an S3-compatible bucket. */
import { AwsV4Signer } from 'aws4fetch';
import { fail, fromUtf8, HoldfastError } from '#protocol/base';
import { mapConcurrently } from '../concurrency.ts';
import { RETRY_DELAYS_MS, withRetries } from '../retry.ts';
import { exchange, type TransportOptions } from '../storage/exchange.ts';
import { listPages } from '../storage/presigned.ts';
import { URL_LIFETIME_MS } from '../storage/signing-api.ts';
import type { StoredObject } from '../storage/storage.ts';
import { element } from '../storage/xml.ts';

/** Where a bucket is, and the server's credentials for it. */
export interface BucketOptions extends TransportOptions {
  /** The bucket's URL, with its name in the host or the path. Devices must be able to reach it too. */
  readonly url: string;
  /** The bucket's region. Default: `us-east-1`. */
  readonly region?: string | undefined;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  /**
   * The token of temporary credentials. All three credentials are read at each use, so they may be getters.
   */
  readonly sessionToken?: string | undefined;
  /**
   * Whether the bucket keeps old versions. By default the server asks the bucket. Set it if the access key
   * may only handle objects.
   */
  readonly isVersioned?: boolean | undefined;
}

type Query = Readonly<Record<string, string | undefined>>;
const FORBIDDEN = 403;
const NOT_IMPLEMENTED = 501;

/**
 * Percent-encodes a part of a path, including `!'()*`. The signature encodes those too, and Garage verifies
 * the path as it was sent.
 */
const encodeStrictly = (part: string): string =>
  encodeURIComponent(part).replace(
    /[!'()*]/g,
    (letter) => `%${letter.charCodeAt(0).toString(16).toUpperCase()}`,
  );

export const listQuery = (prefix: string, continuationToken: string | undefined): Query => ({
  'list-type': '2',
  prefix,
  'continuation-token': continuationToken,
});

export class Bucket {
  readonly #options: BucketOptions;
  readonly #signingKeys = new Map<string, ArrayBuffer>();

  constructor(options: BucketOptions) {
    for (const name of ['url', 'accessKeyId', 'secretAccessKey'] as const)
      if (typeof options?.[name] !== 'string' || options[name] === '')
        fail('configuration', `the bucket needs "${name}"`);
    if (!/^https?:\/\/[^?#]+$/.test(options.url))
      fail('configuration', 'the "url" of the bucket must begin with https:// or http://, and have no query');
    if (![undefined, true, false].includes(options.isVersioned))
      fail('configuration', '"isVersioned" of the bucket must be true or false');
    this.#options = options;
  }

  /** Signs the URL of a request. The store refuses the request if its headers differ from `headers`. */
  async presign(
    method: string,
    key: string,
    query: Query = {},
    headers: Record<string, string> = {},
  ): Promise<string> {
    const { url: base, region = 'us-east-1', accessKeyId, secretAccessKey, sessionToken } = this.#options;
    const url = new URL(`${base.replace(/\/$/, '')}/${key.split('/').map(encodeStrictly).join('/')}`);
    for (const [name, value] of Object.entries(query))
      if (value !== undefined) url.searchParams.set(name, value);
    url.searchParams.set('X-Amz-Expires', String(URL_LIFETIME_MS / 1000));
    const signer = new AwsV4Signer({
      method,
      url: url.href,
      headers,
      region,
      accessKeyId,
      secretAccessKey,
      ...(sessionToken && { sessionToken }),
      service: 's3',
      signQuery: true,
      allHeaders: true,
      cache: this.#signingKeys,
    });
    return (await signer.sign()).url.href;
  }

  list(prefix: string): Promise<StoredObject[]> {
    return listPages(prefix, (token) => this.#send('GET', '', listQuery(prefix, token)));
  }

  /**
   * Tells whether deleted objects stay as old versions. They also do if versioning is suspended.
   * @returns undefined if the key may list this prefix, but may not ask about the bucket
   * @throws `configuration` if it may do neither
   */
  async isVersioned(prefix: string): Promise<boolean | undefined> {
    if (this.#options.isVersioned !== undefined) return this.#options.isVersioned;
    try {
      return Boolean(element(await this.#send('GET', '', { versioning: '' }, [NOT_IMPLEMENTED]), 'Status'));
    } catch (error) {
      if (
        !(error instanceof HoldfastError) ||
        error.code !== 'configuration' ||
        error.evidence['status'] !== FORBIDDEN
      )
        throw error;
      // Wrong credentials also get 403, so try a listing to tell the two apart.
      await this.#send('GET', '', { ...listQuery(prefix, undefined), 'max-keys': '1' });
      return undefined;
    }
  }

  /**
   * Deletes all objects under a prefix, including their earlier versions.
   * @throws `configuration` if it cannot find out whether the bucket keeps versions
   */
  async deleteAll(prefix: string): Promise<void> {
    const isVersioned =
      (await this.isVersioned(prefix)) ??
      fail(
        'configuration',
        'this key may not ask whether the bucket keeps old versions, so nothing was deleted: set "isVersioned" of the bucket',
      );
    const query = isVersioned ? { versions: '', prefix } : listQuery(prefix, undefined);
    for (let before = ''; ; ) {
      const page = await this.#send('GET', '', query);
      const entries = page.split(/<(?:Contents|Version|DeleteMarker)>/).slice(1);
      if (entries.length === 0 && element(page, 'IsTruncated') === 'false') return;
      if (page === before) fail('storage-unfaithful', 'the bucket still lists what it has deleted');
      before = page;
      await mapConcurrently(entries, async (entry) => {
        const key = element(entry, 'Key');
        if (key?.startsWith(prefix))
          await this.#send('DELETE', key, { versionId: element(entry, 'VersionId') }, [404]);
      });
    }
  }

  #send(method: string, key: string, query: Query, expected: readonly number[] = []): Promise<string> {
    const failure = `the bucket refused ${method} ${key || `?${Object.keys(query)[0]}`}`;
    const once = async (): Promise<string> => {
      const url = await this.presign(method, key, query);
      return fromUtf8((await exchange(this.#options, url, { init: { method }, failure, expected })).body);
    };
    return withRetries(once, RETRY_DELAYS_MS, undefined);
  }
}
