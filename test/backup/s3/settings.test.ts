/**
 * Tests where the settings and credentials of S3 come from. Nothing here opens a connection: the request
 * handler is replaced, so a wrong endpoint could reach nobody.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { type HttpRequest, HttpResponse } from '@smithy/core/protocols';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { S3Bucket } from '../../../src/backup/storage/s3/client.ts';
import { s3Settings } from '../../../src/backup/storage/s3/settings.ts';
import { s3Target } from '../../../src/backup/storage/s3/target.ts';
import { refused } from '../../refusal.ts';

const ENDPOINT = 'http://127.0.0.1:9';
const LINE = `endpoint_url = ${ENDPOINT}`;
const KEYS = { AWS_ACCESS_KEY_ID: 'E', AWS_SECRET_ACCESS_KEY: 'e' };
let home = '';
const put = (name: string, text: string | Buffer) => writeFileSync(join(home, name), text);
const setEnvironment = (variables: Record<string, string>) =>
  Object.entries(variables).map(([name, value]) => vi.stubEnv(name, value));

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'holdfast-aws-'));
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
  const files = {
    AWS_CONFIG_FILE: join(home, 'config'),
    AWS_SHARED_CREDENTIALS_FILE: join(home, 'credentials'),
  };
  setEnvironment({ ...files, HOME: home, AWS_EC2_METADATA_DISABLED: 'true' });
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(home, { recursive: true });
});

type Reply = readonly [status: number, body: string, headers?: Record<string, string>];
const EMPTY: Reply = [200, '<ListBucketResult></ListBucketResult>'];

/**
 * Lists a bucket.
 * @returns where each request would have gone, with the key id and region of its signature
 */
async function requests(reply: (request: HttpRequest) => Reply = () => EMPTY): Promise<string[]> {
  const seen: string[] = [];
  const handle = async (request: HttpRequest) => {
    const [, id = 'unsigned', region = '-'] =
      /Credential=(\w+)\/\d+\/([\w-]+)/.exec(request.headers['authorization'] ?? '') ?? [];
    seen.push(`${request.headers['host']}${request.path} ${id} ${region}`);
    const [statusCode, body, headers = {}] = reply(request);
    return { response: new HttpResponse({ statusCode, headers, body: Readable.from([Buffer.from(body)]) }) };
  };
  const settings = await s3Settings();
  const bucket = new S3Bucket('bucket', {
    ...settings,
    runtime: { ...settings.runtime, requestHandler: { handle } },
  });
  await s3Target({ bucket, prefix: '' }).listFolders();
  return seen;
}

describe('an endpoint in the configuration file', () => {
  beforeEach(() => void setEnvironment(KEYS));

  it.each([
    ['a services section', `[default]\nservices = mine\n[services mine]\ns3 =\n  ${LINE}\n`],
    ['a block for s3', `[default]\ns3 =\n  ${LINE}\n`],
    ['[profile default]', `[profile default]\n${LINE}\n`],
    ['an indented line', `[default]\n  ${LINE}\n`],
    ['a file with a byte order mark and CRLF', `\ufeff[default]\r\n${LINE}\r\n`],
    ['a line with a comment', `[default] ; mine\n${LINE} # at home\n`],
  ])('is used from %s', async (_, text) => {
    put('config', text);
    expect(await requests()).toEqual(['127.0.0.1:9/bucket/ E us-east-1']);
  });

  it.each([
    ['UTF-16', Buffer.from(`\ufeff[default]\n${LINE}\n`, 'utf16le')],
    ['a colon', `[default]\nendpoint_url: ${ENDPOINT}\n`],
    ['no section', `${LINE}\n`],
    ['a misspelled key', `[default]\nEndpoint-URL = ${ENDPOINT}\n`],
    ['an unknown block', `[default]\ns3api =\n  ${LINE}\n`],
    ['a missing services section', `[default]\nservices = mine\n[services other]\ns3 =\n  ${LINE}\n`],
    ['a services section without its block', `[default]\nservices = mine\n[services mine]\n${LINE}\n`],
    ['two default sections', `[default]\n${LINE}\n[profile default]\nregion = eu-1\n`],
  ])("never falls back to Amazon's endpoint because of %s", async (_, text) => {
    put('config', text);
    await expect(s3Settings()).rejects.toThrow(refused('configuration', /would have gone to Amazon/));
  });

  it("never falls back to Amazon's endpoint because of a misspelled profile, an unreadable file or a missing scheme", async () => {
    put('config', `[profile work]\n${LINE}\n`);
    await expect(s3Settings({ ...process.env, AWS_PROFILE: 'wrok' })).rejects.toThrow(
      refused('configuration', /no profile wrok/),
    );
    mkdirSync(join(home, 'folder'));
    await expect(s3Settings({ ...process.env, AWS_CONFIG_FILE: join(home, 'folder') })).rejects.toThrow(
      refused('configuration', /cannot be read/),
    );
    await expect(s3Settings({ ...process.env, AWS_ENDPOINT_URL: 'localhost:9000' })).rejects.toThrow(
      refused('configuration', /https:\/\//),
    );
  });

  it('of another profile or service, or in a comment, leaves the choice to the SDK', async () => {
    put(
      'config',
      `[default]\n# ${LINE}\nservices = mine\n[services mine]\nsqs =\n  ${LINE}\n[profile work]\n${LINE}\n`,
    );
    expect((await s3Settings()).endpoint).toBeUndefined();
  });

  it('is kept when the store names another region', async () => {
    put('config', `[default]\n${LINE}\n`);
    const replies: Reply[] = [
      [301, '<Error><Code>PermanentRedirect</Code></Error>', { 'x-amz-bucket-region': 'eu-west-1' }],
    ];
    expect(await requests(() => replies.pop() ?? EMPTY)).toEqual([
      '127.0.0.1:9/bucket/ E us-east-1',
      '127.0.0.1:9/bucket/ E eu-west-1',
    ]);
  });

  it('gets the bucket into its host name with addressing_style = virtual', async () => {
    put('config', '[default]\nendpoint_url = http://localhost:9\ns3 =\n  addressing_style = virtual\n');
    expect(await requests()).toEqual(['bucket.localhost:9/ E us-east-1']);
  });
});

describe('S3 credentials', () => {
  beforeEach(() => void setEnvironment({ AWS_ENDPOINT_URL: ENDPOINT }));
  const keys = (id: string) => `aws_access_key_id = ${id}\naws_secret_access_key=a/+=\n`;
  /** Builds a response as the API reference of STS describes it. */
  const issued = (action: string) => (request: HttpRequest) => {
    const fields = `<AccessKeyId>ROLE</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>
      <Expiration>2100-01-01T00:00:00Z</Expiration>`;
    const body = `<${action}Response><${action}Result><Credentials>${fields}</Credentials></${action}Result></${action}Response>`;
    return request.method === 'POST' ? ([200, body] as const) : EMPTY;
  };

  it('come from the environment, or else from the profile', async () => {
    put('credentials', `# mine\n[default]\n${keys('A')}\n[work]\n${keys('W')}`);
    put('config', '[default]\nregion = eu-1\n[profile work]\nregion = eu-2\n');
    expect(await requests()).toEqual(['127.0.0.1:9/bucket/ A eu-1']);
    setEnvironment({ AWS_PROFILE: 'work' });
    expect(await requests()).toEqual(['127.0.0.1:9/bucket/ W eu-2']);
    setEnvironment({ ...KEYS, AWS_DEFAULT_REGION: 'eu-3' });
    expect(await requests()).toEqual(['127.0.0.1:9/bucket/ E eu-3']);
  });

  it('come from a web identity without ~/.aws', async () => {
    put('token', 'dummy');
    setEnvironment({
      AWS_WEB_IDENTITY_TOKEN_FILE: join(home, 'token'),
      AWS_ROLE_ARN: 'arn:aws:iam::000000000000:role/backup',
    });
    expect(await requests(issued('AssumeRoleWithWebIdentity'))).toEqual([
      '127.0.0.1:9/ unsigned -',
      '127.0.0.1:9/bucket/ ROLE us-east-1',
    ]);
  });

  it('come from the role of a profile', async () => {
    put(
      'config',
      `[default]\nrole_arn = arn:aws:iam::000000000000:role/backup\nsource_profile = me\n[profile me]\n${keys('A')}`,
    );
    expect(await requests(issued('AssumeRole'))).toEqual([
      '127.0.0.1:9/ A us-east-1',
      '127.0.0.1:9/bucket/ ROLE us-east-1',
    ]);
  });

  it('are read again when the store says that they have expired', async () => {
    put('credentials', `[default]\n${keys('OLD')}`);
    const seen = await requests(({ headers }) => {
      put('credentials', `[default]\n${keys('NEW')}`);
      return headers['authorization']?.includes('=OLD/')
        ? [400, '<Error><Code>ExpiredToken</Code></Error>']
        : EMPTY;
    });
    expect(seen).toEqual(['127.0.0.1:9/bucket/ OLD us-east-1', '127.0.0.1:9/bucket/ NEW us-east-1']);
  });

  it('are named in the error if there are none', async () => {
    await expect(requests()).rejects.toThrow(refused('configuration', /AWS_SECRET_ACCESS_KEY/));
    setEnvironment({ AWS_ACCESS_KEY_ID: 'E' });
    await expect(requests()).rejects.toThrow(refused('configuration', /AWS_SECRET_ACCESS_KEY/));
  });
});
