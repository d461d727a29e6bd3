/**
 * S3 Object Lock. Some stores, such as Garage, accept its headers and lock nothing, so the store must confirm
 * each lock.
 */
import { GetObjectLockConfigurationCommand } from '@aws-sdk/client-s3';
import { fail } from '#protocol/base';
import type { S3Location } from './client.ts';
import { statusOf, unlessStatus } from './errors.ts';
import { headObject } from './read.ts';

/** The fields of a request that begins an object. */
export function retention({ lockedUntilMs }: S3Location) {
  return lockedUntilMs === undefined
    ? {}
    : ({ ObjectLockMode: 'COMPLIANCE', ObjectLockRetainUntilDate: new Date(lockedUntilMs) } as const);
}

/** Refuses before anything is uploaded, if the credentials may ask. @throws `configuration` */
export async function requireLockingBucket({ bucket, lockedUntilMs }: S3Location): Promise<void> {
  if (lockedUntilMs === undefined) return;
  const isEnabled = await bucket
    .send('', (client, options) =>
      client.send(new GetObjectLockConfigurationCommand({ Bucket: bucket.name }), options),
    )
    .then(
      ({ ObjectLockConfiguration }) => ObjectLockConfiguration?.ObjectLockEnabled === 'Enabled',
      (error: unknown) => statusOf(error) === 403 || unlessStatus(400, 404, 405, 501)(error),
    );
  if (!isEnabled)
    fail(
      'configuration',
      `${bucket.name} cannot lock backups: make a bucket with S3 Object Lock, or leave out --lock`,
    );
}

/** Reads the retention of a new object back. @throws `configuration` */
export async function requireLocked(location: S3Location, name: string): Promise<void> {
  const { bucket, prefix, lockedUntilMs } = location;
  if (lockedUntilMs === undefined) return;
  const head = await headObject(location, name, true);
  // Stores keep the date to the second.
  if (head?.ObjectLockMode === 'COMPLIANCE' && Number(head.ObjectLockRetainUntilDate) > lockedUntilMs - 1000)
    return;
  fail(
    'configuration',
    `${bucket.host} does not confirm the lock on s3://${bucket.name}/${prefix}${name}. Either it cannot lock backups (leave out --lock), or the credentials lack the permission s3:GetObjectRetention`,
  );
}
