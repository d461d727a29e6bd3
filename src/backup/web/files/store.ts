/**
 * An S3-compatible store as a place for backups. The store must let the page in (CORS), and show it the
 * header `ETag`.
 *
 * The address of the store stays in this browser. The credentials stay in the page, and go with it: a reload
 * asks for them again. Whoever has them can delete backups, and cannot read them.
 */

import { HoldfastError, Secret } from '#protocol/base';
import { ARCHIVE_FILE } from '../../format/header.ts';
import { lazyTarget } from '../../storage/lazy-target.ts';
import type { S3Keys } from '../../storage/s3/client.ts';
import type { Target } from '../../storage/target.ts';
import { inBatches, listVersions, type Version } from '../../storage/versions.ts';
import { UserError } from '../components/task.tsx';
import { texts } from '../texts.ts';

export interface Store {
  readonly endpoint: URL;
  readonly region: string;
  readonly keys: S3Keys;
  readonly bucket: string;
  /** The key prefix. It is empty, or ends with a slash. */
  readonly prefix: string;
}

/** Small enough for a phone: two parts are in memory at a time. */
const PART_BYTES = 16 << 20;
const ADDRESS = 'store';
const REGION = 'us-east-1';

/** The settings of a store, as the user types them. */
export interface StoreFields {
  readonly address: string;
  /** With or without a folder: "bucket/laptop". */
  readonly bucket: string;
  readonly region: string;
  readonly keyId: string;
  readonly secret: string;
}

let last: StoreFields | undefined;

export function lastStore(): StoreFields {
  const saved = localStorage.getItem(ADDRESS);
  const address = saved === null ? {} : (JSON.parse(saved) as Partial<StoreFields>);
  return last ?? { address: '', bucket: '', region: REGION, keyId: '', secret: '', ...address };
}

/**
 * Parses the settings that the user typed.
 * @throws UserError for an address that is none
 */
export function parseStore(typed: StoreFields): Store {
  const endpoint = URL.parse(typed.address.includes('://') ? typed.address : `https://${typed.address}`);
  const [bucket = '', ...folders] = typed.bucket.split('/').filter((name) => name !== '');
  if (endpoint === null || bucket === '') throw new UserError(texts.store.noAddress);
  last = typed;
  const { keyId, secret, ...address } = typed;
  localStorage.setItem(ADDRESS, JSON.stringify(address));
  return {
    endpoint,
    bucket,
    prefix: folders.map((name) => `${name}/`).join(''),
    region: typed.region.trim() || REGION,
    keys: { accessKeyId: keyId.trim(), secretAccessKey: new Secret(secret.trim()) },
  };
}

export const nameOfStore = ({ endpoint, bucket, prefix }: Store): string =>
  `${endpoint.host}/${bucket}/${prefix}`.replace(/\/$/, '');

/**
 * Opens the user's S3 store as a target.
 * @param signal ends what is under way. The parts of an upload that was ended are still removed.
 */
export function openStore({ bucket, prefix, ...settings }: Store, signal?: AbortSignal): Target {
  return lazyTarget(async () => {
    const [{ s3Target }, { S3Bucket }] = await Promise.all([
      import('../../storage/s3/target.ts'),
      import('../../storage/s3/client.ts'),
    ]);
    return s3Target({
      bucket: new S3Bucket(bucket, settings),
      prefix,
      partBytes: PART_BYTES,
      ...(signal && { signal }),
    });
  });
}

/** A backup in the store. */
export interface StoredBackup extends Version {
  readonly bytes: number;
  readonly timeMs: number;
}

/** The newest first. @throws UserError */
export function backupsIn(place: Store): Promise<readonly StoredBackup[]> {
  return explainStoreErrors(async () => {
    const found = await inBatches(await listVersions(openStore(place)), async (version) => {
      const archive = await version.at.stat(ARCHIVE_FILE);
      return archive && { ...version, bytes: archive.bytes, timeMs: version.startedMs ?? archive.atMs };
    });
    return found.filter((backup) => backup !== undefined);
  });
}

/** Says what is wrong with a store, and not with the vault. @throws AbortError if the person ended it */
export async function explainStoreErrors<T>(work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  try {
    return await work();
  } catch (error) {
    signal?.throwIfAborted();
    if (!(error instanceof HoldfastError)) throw error;
    switch (error.code) {
      case 'unreachable':
        throw new UserError(texts.store.unreachable(location.origin), { cause: error });
      case 'configuration':
        throw new UserError(texts.store.refused, { cause: error });
      case 'path':
        throw new UserError(texts.store.missing, { cause: error });
      default:
        throw error;
    }
  }
}
