/** The server's access to an S3-compatible bucket. */
import { AwsV4Signer } from 'aws4fetch';
import { fail, fromUtf8, HoldfastError } from '#protocol/base';
import { mapConcurrently } from '../../../history/concurrency.ts';
import { RETRY_DELAYS_MS, withRetries } from '../../../history/retry.ts';
import {
  type Answer,
  exchange,
  type Sending,
  type TransportOptions,
} from '../../../history/storage/exchange.ts';
import { listPages, PAGES_MAX } from '../../../history/storage/presigned.ts';
import { URL_LIFETIME_MS } from '../../../history/storage/signing-api.ts';
import type { StoredObject } from '../../../history/storage/storage.ts';
import { element } from '../../../history/storage/xml.ts';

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
   * Whether the bucket keeps old versions. By default the server asks the bucket, and refuses uploads and deletions
   * unless it does. `false` accepts that a stolen login can destroy a history. Pass `true` only if the access key
   * lacks permission to ask.
   */
  readonly isVersioned?: boolean | undefined;
}

/**
 * The bucket's versioning state. `suspended` means that it has old versions, but keeps no new ones, or not under
 * all prefixes.
 */
export type Versioning = 'on' | 'suspended' | 'off' | 'unknown';

type How = Pick<Sending, 'expected' | 'signal'>;
type Query = Readonly<Record<string, string | undefined>>;
const NOT_IMPLEMENTED = 501;
/** The allowed clock skew. Amazon S3 refuses a signature whose time is off by more. Garage accepts future times. */
const CLOCK_SKEW_MAX_MS = 900_000;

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

/** Builds the query for the page of object versions that follows `lastPage`. */
const versionsQuery = (prefix: string, lastPage = ''): Query => ({
  versions: '',
  prefix,
  'key-marker': element(lastPage, 'NextKeyMarker'),
  'version-id-marker': element(lastPage, 'NextVersionIdMarker') || undefined,
});

/** Returns when the newest object or version on a page of a listing was written, or NaN if one has no date. */
const lastUploadIn = (page: string): number =>
  [...page.matchAll(/<(Contents|Version)>.*?<\/\1>/gs)].reduce(
    (lastMs, [entry]) => Math.max(lastMs, Date.parse(element(entry, 'LastModified') ?? '')),
    0,
  );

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
   * Asks the bucket whether it keeps old versions.
   * @returns `unknown` if the access key may list this prefix, but may not read the bucket's versioning
   * @throws `configuration` if the access key may do neither
   */
  async versioning(prefix: string, signal?: AbortSignal): Promise<Versioning> {
    try {
      const answer = await this.#send('GET', '', { versioning: '' }, { expected: [NOT_IMPLEMENTED], signal });
      const status = element(answer, 'Status');
      // MinIO can exclude prefixes from versioning.
      return status === 'Enabled' && !answer.includes('<ExcludedPrefixes>')
        ? 'on'
        : status
          ? 'suspended'
          : 'off';
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code !== 'configuration') throw error;
      // Wrong credentials and a missing bucket are refused too, so try a listing to tell them apart.
      await this.#send('GET', '', { ...listQuery(prefix, undefined), 'max-keys': '1' }, { signal });
      return 'unknown';
    }
  }

  /** Reads the bucket's lifecycle rules, each as XML. @throws `configuration` if the access key may not */
  async lifecycleRules(signal: AbortSignal): Promise<string[]> {
    // A bucket without rules answers 404.
    const answer = await this.#send('GET', '', { lifecycle: '' }, { expected: [404], signal });
    return answer.split('<Rule>').slice(1);
  }

  /**
   * Returns when the newest object under a prefix was written, or 0 if there is none. Earlier versions count, so
   * that a stolen login cannot hide an upload by deleting it.
   * @throws `configuration` if it cannot find out whether the bucket keeps versions, or if this machine's clock
   *   differs from the bucket's: the wait before a deletion is measured with that clock
   */
  async lastUploadMs(prefix: string): Promise<number> {
    const queryAfter = await this.#queryForAll(prefix);
    let [page, lastMs] = ['', 0];
    for (let pages = 0; pages < PAGES_MAX; pages += 1) {
      const before = page;
      const { body, header } = await this.#request('GET', '', queryAfter(page));
      if (Math.abs(Date.parse(header('date')) - Date.now()) > CLOCK_SKEW_MAX_MS)
        fail('configuration', "the server's clock differs from the bucket's by more than 15 minutes");
      page = fromUtf8(body);
      lastMs = Math.max(lastMs, lastUploadIn(page));
      if (lastMs > Date.parse(header('date')) + CLOCK_SKEW_MAX_MS)
        fail('storage-unfaithful', 'an object has a date in the future, which would hide later uploads');
      const isWhole = /<\/List\w+Result>\s*$/.test(page) && !Number.isNaN(lastMs);
      if (!isWhole || page === before) break;
      if (element(page, 'IsTruncated') === 'false') return lastMs;
    }
    return fail('storage-unfaithful', 'the bucket gives no complete listing with the dates of its objects');
  }

  /**
   * Deletes all objects under a prefix, including their earlier versions.
   * @throws `configuration` if it cannot find out whether the bucket keeps versions; `superseded` once it finds an
   *   object that is newer than `lastUploadMs`
   */
  async deleteAll(prefix: string, lastUploadMs = Number.POSITIVE_INFINITY): Promise<void> {
    const query = (await this.#queryForAll(prefix))('');
    for (let before = ''; ;) {
      const page = await this.#send('GET', '', query);
      const entries = page.split(/<(?:Contents|Version|DeleteMarker)>/).slice(1);
      if (entries.length === 0 && element(page, 'IsTruncated') === 'false') return;
      if (page === before) fail('storage-unfaithful', 'the bucket still lists what it has deleted');
      before = page;
      if (lastUploadIn(page) > lastUploadMs)
        fail('superseded', 'a device has uploaded meanwhile, so the deletion has stopped');
      await mapConcurrently(entries, async (entry) => {
        const key = element(entry, 'Key');
        if (key?.startsWith(prefix))
          await this.#send('DELETE', key, { versionId: element(entry, 'VersionId') }, { expected: [404] });
      });
    }
  }

  /**
   * Chooses the kind of listing that shows everything under a prefix. If the bucket has versions,
   * `isVersioned: false` is ignored, because an app may have left that option set after turning versioning on.
   * @returns a function that gives the query for the page after a given one
   */
  async #queryForAll(prefix: string): Promise<(lastPage: string) => Query> {
    const versioning = this.#options.isVersioned ? 'on' : await this.versioning(prefix);
    const hasVersions =
      (versioning === 'unknown' ? this.#options.isVersioned : versioning !== 'off') ??
      fail(
        'configuration',
        'this key may not ask whether the bucket keeps old versions, so nothing was deleted: set "isVersioned" of the bucket',
      );
    return (lastPage) =>
      hasVersions
        ? versionsQuery(prefix, lastPage)
        : listQuery(prefix, element(lastPage, 'NextContinuationToken'));
  }

  /** Tells whether an object below a prefix, or an earlier version of one, has this text in the rest of its name. */
  async hasAnyVersion(prefix: string, text: string): Promise<boolean> {
    const queryAfter = await this.#queryForAll(prefix);
    for (let [page, pages] = ['', 0]; pages < PAGES_MAX; pages += 1) {
      page = await this.#send('GET', '', queryAfter(page));
      const entries = page.split(/<(?:Contents|Version)>/).slice(1);
      if (entries.some((entry) => element(entry, 'Key')?.slice(prefix.length).includes(text))) return true;
      if (element(page, 'IsTruncated') === 'false') return false;
    }
    return fail('storage-unfaithful', 'the bucket gives no complete listing');
  }

  async #send(method: string, key: string, query: Query, how?: How): Promise<string> {
    return fromUtf8((await this.#request(method, key, query, how)).body);
  }

  #request(method: string, key: string, query: Query, how: How = {}): Promise<Answer> {
    const failure = `the bucket refused ${method} ${key || `?${Object.keys(query)[0]}`}`;
    const once = async (): Promise<Answer> => {
      const url = await this.presign(method, key, query);
      return exchange(this.#options, url, { init: { method }, failure, ...how });
    };
    return withRetries(once, RETRY_DELAYS_MS, how.signal);
  }
}
