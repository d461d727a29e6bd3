/**
 * The address and credentials of an S3-compatible store, from the same sources in the same order as other S3 tools:
 * first the environment, then the shared files of the AWS command line. Never from arguments, because every process
 * can see them.
 *
 *   AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN   else ~/.aws/credentials (AWS_SHARED_CREDENTIALS_FILE),
 *                                                               else `aws configure export-credentials`
 *   AWS_REGION AWS_DEFAULT_REGION                               else `region`, else us-east-1
 *   AWS_ENDPOINT_URL_S3 AWS_ENDPOINT_URL                        else `endpoint_url`, else Amazon's for the region
 *   AWS_PROFILE                                                 the section of the files; `default`
 *
 * The files have sections of `key = value` lines. In ~/.aws/config (AWS_CONFIG_FILE) they are called `[profile
 * NAME]`. The AWS command line finds credentials of single sign-on, roles and web identities. These expire after an
 * hour or so, and a backup may take longer, so they are looked up again before they expire. Whoever has these
 * credentials can delete and replace backups. They cannot read them, nor make backups that open.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { fail } from '../../protocol/base/errors.ts';
import { type Clock, systemClock } from '../../protocol/base/ports.ts';
import * as v from '../../protocol/base/schema.ts';
import { Secret } from '../../protocol/base/secret.ts';

export interface S3Settings {
  /** Has no path. */
  readonly endpoint: URL;
  readonly region: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: Secret<string>;
  readonly sessionToken?: Secret<string>;
  /** When the credentials expire. Undefined if their source does not say; such a source is cheap to read again. */
  readonly expiresMs?: number;
}

export type Settings = () => S3Settings;

/** The AWS command line renews credentials only in the last 15 minutes before they expire. */
const RENEWED_BEFORE_MS = 10 * 60_000;

/** Returns a function to call before each request. It renews the credentials, however long a backup takes. */
export function lasting(find: Settings = s3Settings, clock: Clock = systemClock): Settings {
  let held = find();
  return () => {
    const leftMs = (held.expiresMs ?? 0) - clock();
    if (leftMs > RENEWED_BEFORE_MS) return held;
    try {
      held = find();
    } catch (error) {
      if (leftMs <= 0) throw error;
    }
    return held;
  };
}

/** @throws `configuration` */
export function s3Settings(env: NodeJS.ProcessEnv = process.env): S3Settings {
  const profile = env['AWS_PROFILE'] || 'default';
  const kept = {
    ...section(env['AWS_CONFIG_FILE'] || join(homedir(), '.aws', 'config'), profile === 'default' ? 'default' : `profile ${profile}`),
    ...section(env['AWS_SHARED_CREDENTIALS_FILE'] || join(homedir(), '.aws', 'credentials'), profile),
  };
  // Takes id and secret from the same source, because they belong together.
  const { accessKeyId, secret, sessionToken, expiresMs }: Credentials = env['AWS_ACCESS_KEY_ID']
    ? { accessKeyId: env['AWS_ACCESS_KEY_ID'], secret: env['AWS_SECRET_ACCESS_KEY'], sessionToken: env['AWS_SESSION_TOKEN'] }
    : kept['aws_access_key_id']
      ? { accessKeyId: kept['aws_access_key_id'], secret: kept['aws_secret_access_key'], sessionToken: kept['aws_session_token'] }
      : exported(env, profile);
  if (!secret)
    return fail(
      'configuration',
      `S3 has a key id, but no AWS_SECRET_ACCESS_KEY for it, and no secret in ~/.aws/credentials under [${profile}]`,
    );
  const region = env['AWS_REGION'] || env['AWS_DEFAULT_REGION'] || kept['region'] || 'us-east-1';
  const endpoint = env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL'] || kept['endpoint_url'] || `https://s3.${region}.amazonaws.com`;
  return {
    endpoint: URL.parse(endpoint) ?? fail('configuration', `the S3 endpoint ${endpoint} is not a web address`),
    region,
    accessKeyId,
    secretAccessKey: new Secret(secret),
    ...(sessionToken ? { sessionToken: new Secret(sessionToken) } : {}),
    ...(expiresMs === undefined ? {} : { expiresMs }),
  };
}

interface Credentials {
  readonly accessKeyId: string;
  readonly secret: string | undefined;
  readonly sessionToken: string | undefined;
  readonly expiresMs?: number;
}

const text = v.optional(v.string());
const exportedFields = v.object({ AccessKeyId: v.string(), SecretAccessKey: v.string(), SessionToken: text, Expiration: text });

/** Asks the AWS command line, if it is installed. */
function exported(env: NodeJS.ProcessEnv, profile: string): Credentials {
  const args = ['configure', 'export-credentials', '--format', 'process', '--profile', profile];
  const { status, stdout, stderr } = spawnSync('aws', args, { env, encoding: 'utf8' });
  if (status !== 0) {
    const missing = !stderr || stderr.includes('Invalid choice');
    const why = missing
      ? 'the AWS command line could find other credentials, but it is missing or too old'
      : stderr.trim().split('\n').at(-1);
    return fail(
      'configuration',
      `S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or both in ~/.aws/credentials under [${profile}]: ${why}`,
    );
  }
  const found = v.parse(exportedFields, JSON.parse(stdout));
  const expiresMs = found.Expiration === undefined ? Number.POSITIVE_INFINITY : Date.parse(found.Expiration);
  return { accessKeyId: found.AccessKeyId, secret: found.SecretAccessKey, sessionToken: found.SessionToken, expiresMs };
}

function section(file: string, name: string): Record<string, string> {
  const values: Record<string, string> = {};
  let within = false;
  for (const line of textOf(file).split(/\r?\n/)) {
    const heading = /^\[\s*(.+?)\s*\]/.exec(line);
    if (heading !== null) within = heading[1] === name;
    const pair = within ? /^([a-z_]+)\s*=\s*(.*?)\s*$/.exec(line) : null;
    if (pair !== null) values[pair[1] as string] = pair[2] as string;
  }
  return values;
}

function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
