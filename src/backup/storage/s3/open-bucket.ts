/**
 * Opens an `s3://` target with the settings of this machine. open-target.ts loads this file, and with it the
 * AWS SDK, on demand.
 */

import type { Target } from '../target.ts';
import { S3Bucket } from './client.ts';
import { deletedObjectsTarget } from './object-versions.ts';
import { s3Settings } from './settings.ts';
import { s3Target } from './target.ts';

/**
 * Opens a prefix of a bucket as a target.
 * @param isDeleted opens what the store keeps of deleted backups @throws `configuration`
 */
export async function openS3(bucket: string, prefix: string, isDeleted: boolean): Promise<Target> {
  const location = { bucket: new S3Bucket(bucket, await s3Settings()), prefix };
  return isDeleted ? deletedObjectsTarget(location) : s3Target(location);
}
