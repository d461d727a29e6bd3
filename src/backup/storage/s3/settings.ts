/**
 * Finds the store, where the AWS command line would: first in the environment, then in the profile
 * (AWS_PROFILE) of ~/.aws/config and ~/.aws/credentials. Never in arguments, because every process can see
 * them.
 *
 * It chooses the endpoint itself, because the SDK takes Amazon's whenever it cannot read the configured one.
 * Then the backup and the key id would go to a company that the user did not choose.
 */
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { defaultProvider } from '@aws-sdk/credential-provider-node';
import { loadSharedConfigFiles } from '@smithy/core/config';
import { fail, Secret } from '#protocol/base';
import type { S3Keys, S3Settings } from './client.ts';
import { requestHandler } from './http.ts';

type Section = Readonly<Record<string, string | undefined>>;

/**
 * Reads the S3 settings from the environment and the AWS configuration files.
 * @throws `configuration`
 */
export async function s3Settings(env: NodeJS.ProcessEnv = process.env): Promise<S3Settings> {
  const profile = env['AWS_PROFILE'] || 'default';
  const configFilepath = pathOf(env['AWS_CONFIG_FILE'], 'config');
  const filepath = pathOf(env['AWS_SHARED_CREDENTIALS_FILE'], 'credentials');
  const { configFile, credentialsFile } = await loadSharedConfigFiles({
    configFilepath,
    filepath,
    ignoreCache: true,
  });
  const own: Section = { ...configFile[profile], ...credentialsFile[profile] };
  const services = own['services'] === undefined ? {} : configFile[`services.${own['services']}`];
  const fromEnvironment = env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL'];
  const endpoint =
    fromEnvironment || services?.['s3.endpoint_url'] || own['s3.endpoint_url'] || own['endpoint_url'];
  if (services === undefined && !endpoint)
    refuseAmazon(`${configFilepath} has no section [services ${own['services']}]`);
  if (!endpoint) {
    const parsed = await Promise.all([
      requireEndpointsRead(configFilepath, configFile),
      requireEndpointsRead(filepath, credentialsFile),
    ]);
    const [stray] = [
      ...endpointsIn(own),
      ...endpointsIn(services ?? {}).filter((key) => /^(s3|endpoint)/i.test(key)),
    ];
    if (stray !== undefined)
      refuseAmazon(`the profile ${profile} has the setting ${stray}, which Holdfast does not know`);
    if (Object.keys(own).length === 0 && parsed.some((count) => count > 0) && env['AWS_PROFILE'])
      refuseAmazon(`${configFilepath} names an endpoint, but has no profile ${profile}`);
  }
  const addressing = own['s3.addressing_style'];
  const keys = keysIn(env);
  return {
    ...(endpoint && { endpoint: urlOf(endpoint) }),
    region: env['AWS_REGION'] || env['AWS_DEFAULT_REGION'] || own['region'] || 'us-east-1',
    ...((addressing === 'path' || addressing === 'virtual') && { addressing }),
    ...(keys && { keys }),
    runtime: {
      requestHandler: await requestHandler(),
      credentialDefaultProvider: (client: object) =>
        defaultProvider({ ...client, configFilepath, filepath, ignoreCache: true }),
    },
  };
}

const pathOf = (given: string | undefined, name: string): string =>
  given ? given.replace(/^~(?=\/)/, homedir) : join(homedir(), '.aws', name);

function urlOf(endpoint: string): URL {
  const url = URL.parse(endpoint);
  if (url?.protocol === 'http:' || url?.protocol === 'https:') return url;
  return fail(
    'configuration',
    `the S3 endpoint ${endpoint} is not a web address: it must begin with https:// or http://`,
  );
}

/**
 * Reads the access keys from the environment. As in the AWS CLI, they override AWS_PROFILE, although the SDK
 * would prefer the profile.
 */
function keysIn({
  AWS_ACCESS_KEY_ID: id,
  AWS_SECRET_ACCESS_KEY: secret,
  AWS_SESSION_TOKEN: token,
}: NodeJS.ProcessEnv): S3Keys | undefined {
  if (!id) return undefined;
  if (!secret) return fail('configuration', 'AWS_ACCESS_KEY_ID is set, but AWS_SECRET_ACCESS_KEY is not');
  return {
    accessKeyId: id,
    secretAccessKey: new Secret(secret),
    ...(token && { sessionToken: new Secret(token) }),
  };
}

const endpointsIn = (section: Section): string[] =>
  Object.keys(section).filter((key) => /endpoint.?url$/i.test(key));

/**
 * The SDK skips a file or a line that it cannot read. Refuses if that may have hidden an endpoint.
 * @returns the number of endpoints in the file
 */
async function requireEndpointsRead(
  file: string,
  parsed: Readonly<Record<string, Section>>,
): Promise<number> {
  const text = await readFile(file, 'latin1').catch(({ code }: NodeJS.ErrnoException) =>
    code === 'ENOENT' || code === 'ENOTDIR' ? '' : refuseAmazon(`${file} cannot be read (${code})`),
  );
  // Remove zero bytes, so that the search also works in a UTF-16 file.
  const written =
    text.replaceAll('\0', '').match(/^[^#;\r\n]*endpoint.?url[ \t]*[=: ][ \t]*[^\s=]/gim)?.length ?? 0;
  if (written > Object.values(parsed).flatMap(endpointsIn).length)
    refuseAmazon(
      `${file} has an endpoint that cannot be read: save it as UTF-8, with one "endpoint_url = URL" under [default] or [profile NAME]`,
    );
  return written;
}

function refuseAmazon(why: string): never {
  return fail(
    'configuration',
    `${why}. Correct that, or set AWS_ENDPOINT_URL. Nothing was sent, because it would have gone to Amazon`,
  );
}
