/**
 * Reads the errors of the AWS SDK: which may pass, what they say of the bucket, and what to tell the user.
 */
import { HoldfastError } from '#protocol/base';

/**
 * An error of the SDK or of the connection. Its name is the `Code` of the store's error document, if there is
 * one.
 */
export interface S3Error extends Error {
  readonly $metadata?: { readonly httpStatusCode?: number; readonly clockSkewCorrected?: true };
  readonly $response?: { readonly headers?: Readonly<Record<string, string>> };
  readonly Region?: unknown;
}

/** The SDK's error, also if it is the cause of one of ours. */
export const s3ErrorOf = (error: unknown): Partial<S3Error> =>
  ((error instanceof HoldfastError ? error.cause : error) ?? {}) as S3Error;

/**
 * Returns the HTTP status of an S3 error.
 * @returns undefined if the store did not answer
 */
export const statusOf = (error: unknown): number | undefined => s3ErrorOf(error).$metadata?.httpStatusCode;

/** Returns a `catch` handler that treats these statuses as "not found", and rethrows all other errors. */
export function unlessStatus(...statuses: readonly number[]): (error: unknown) => undefined {
  return (error) => {
    if (!statuses.includes(statusOf(error) ?? 0)) throw error;
  };
}

/** Error codes that come with status 400 or 409, although the same request may succeed later. */
const TRANSIENT_CODES: ReadonlySet<string> = new Set([
  'RequestTimeout',
  'IncompleteBody',
  'ConditionalRequestConflict',
  'OperationAborted',
]);

export function isTransient(error: S3Error): boolean {
  const status = statusOf(error);
  // An error with a status of success is a response that broke off.
  if (status === undefined || status < 300) return true;
  if (TRANSIENT_CODES.has(error.name) || error.$metadata?.clockSkewCorrected) return true;
  return status === 408 || status === 429 || (status >= 500 && status !== 501 && status !== 507);
}

/** The bucket's region, if the store names it. It may become part of a host name, so it must be one label. */
export function regionIn(error: S3Error): string | undefined {
  const region = error.Region ?? error.$response?.headers?.['x-amz-bucket-region'];
  return typeof region === 'string' && /^[a-z0-9][a-z0-9-]{0,62}$/i.test(region) ? region : undefined;
}

/** Detects the errors with which Alibaba OSS and Tencent COS refuse a bucket name in the path. */
export const needsVirtualHost = ({ name }: S3Error): boolean =>
  name === 'SecondLevelDomainForbidden' || name === 'PathStyleDomainForbidden';

const REASON_LENGTH_MAX = 400;

/**
 * Converts an S3 error to a `HoldfastError` that names the cause.
 * @param where the `s3://` address of what was requested
 */
export function explain(error: S3Error, host: string, where: string): HoldfastError {
  const status = statusOf(error);
  const message = (error.message.split('\n', 1)[0] || String((error as { code?: string }).code)).slice(
    0,
    REASON_LENGTH_MAX,
  );
  if (status === undefined || status < 300)
    return new HoldfastError(
      'unreachable',
      `${host} cannot be reached, or does not answer: ${message}`,
      {},
      error,
    );
  // Without an error document, the SDK calls the error "Unknown", or by its status.
  const hasDocument = 'Code' in error;
  const stderr = hasDocument
    ? `${error.name.slice(0, REASON_LENGTH_MAX)}: ${message}`
    : `HTTP status ${status}`;
  if (status === 404) return new HoldfastError('path', `${where} does not exist: ${stderr}`, {}, error);
  const code = [301, 401, 403].includes(status) ? 'configuration' : 'system';
  return new HoldfastError(code, `${host} refused ${where}: ${stderr}`, { status }, error);
}
