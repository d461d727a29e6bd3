/**
 * Real S3-compatible stores on loopback, with dummy keys: MinIO, which has versioning and object lock, and
 * Garage, which has neither, and insists on its own region. conda-forge has both.
 * @needs store
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { AwsV4Signer } from 'aws4fetch';
import { freePorts } from '../../../src/operator/local/ports.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { end } from '../../end.ts';

const PROGRAMS = join(import.meta.dirname, '../../../node_modules/.conda/bin');
export const storeInstalled = existsSync(join(PROGRAMS, 'minio'));
export const garageInstalled = existsSync(join(PROGRAMS, 'garage'));

/** In the form that Garage demands. */
const ACCOUNT = { accessKeyId: `GK${'0'.repeat(24)}`, secretAccessKey: '7e57'.repeat(16) };
/** Garage finds a bucket in the first label of a host name below this one. It never resolves. */
export const GARAGE_DOMAIN = 'garage.invalid';
/** Keeps the SDK from the files of whoever runs the tests, and from the metadata service of a cloud. */
const ISOLATED = {
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_CONFIG_FILE: '/dev/null',
  AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
};

export interface ObjectStore extends AsyncDisposable {
  readonly settings: {
    readonly endpoint: URL;
    readonly region: string;
    readonly accessKeyId: string;
    readonly secretAccessKey: Secret<string>;
  };
  /** The settings for the CLI. They name no region. */
  readonly environment: Readonly<Record<string, string>>;
  /** Sends a request that is signed without the product's code. */
  request(
    method: string,
    path: string,
    headers?: Record<string, string>,
    body?: string,
  ): Promise<{ status: number; text: string }>;
  /** The same, for its text only. */
  ask(method: string, path: string): Promise<string>;
}

export async function startStore(kind: 'minio' | 'garage' = 'minio'): Promise<ObjectStore> {
  const folder = mkdtempSync(join(tmpdir(), `holdfast-${kind}-`));
  const [port = 0, rpcPort = 0] = await freePorts(2);
  const endpoint = new URL(`http://127.0.0.1:${port}`);
  const region = kind === 'minio' ? 'us-east-1' : 'garage';
  const child = kind === 'minio' ? spawnMinio(folder, port) : spawnGarage(folder, port, rpcPort);
  const request: ObjectStore['request'] = async (method, path, headers = {}, body = undefined) => {
    const url = new URL(path, endpoint).href;
    const signed = await new AwsV4Signer({ method, url, headers, service: 's3', region, ...ACCOUNT }).sign();
    const answer = await fetch(signed.url, { method, headers: signed.headers, body: body ?? null });
    return { status: answer.status, text: await answer.text() };
  };
  const dispose = async (): Promise<void> => {
    await end(child);
    rmSync(folder, { recursive: true, force: true });
  };
  const until = async (isSo: (status: number) => boolean): Promise<void> => {
    while (!isSo((await request('GET', '/').catch(() => ({ status: 0 }))).status)) {
      if (child.exitCode !== null) throw new Error(`${kind} ended with ${child.exitCode}`);
      await sleep(50);
    }
  };
  try {
    await until((status) => status !== 0);
    if (kind === 'garage') await setUpGarage(folder);
    await until((status) => status === 200);
  } catch (error) {
    await dispose();
    throw error;
  }
  const { accessKeyId, secretAccessKey } = ACCOUNT;
  return {
    settings: { endpoint, region, accessKeyId, secretAccessKey: new Secret(secretAccessKey) },
    environment: {
      ...ISOLATED,
      AWS_ENDPOINT_URL: endpoint.origin,
      AWS_ACCESS_KEY_ID: accessKeyId,
      AWS_SECRET_ACCESS_KEY: secretAccessKey,
    },
    request,
    ask: async (method, path) => (await request(method, path)).text,
    [Symbol.asyncDispose]: dispose,
  };
}

function spawnMinio(folder: string, port: number): ChildProcess {
  const account = { MINIO_ROOT_USER: ACCOUNT.accessKeyId, MINIO_ROOT_PASSWORD: ACCOUNT.secretAccessKey };
  return spawn(
    join(PROGRAMS, 'minio'),
    ['server', '--quiet', '--address', `127.0.0.1:${port}`, '--console-address', '127.0.0.1:0', folder],
    {
      stdio: 'ignore',
      env: { HOME: folder, ...account, MINIO_BROWSER: 'off', MINIO_UPDATE: 'off' },
    },
  );
}

const garageEnvironment = (folder: string) => ({ GARAGE_CONFIG_FILE: join(folder, 'garage.toml') });

function spawnGarage(folder: string, port: number, rpcPort: number): ChildProcess {
  writeFileSync(
    join(folder, 'garage.toml'),
    `metadata_dir = "${folder}/meta"
     data_dir = "${folder}/data"
     db_engine = "sqlite"
     replication_factor = 1
     compression_level = "none"
     rpc_bind_addr = "127.0.0.1:${rpcPort}"
     rpc_public_addr = "127.0.0.1:${rpcPort}"
     rpc_secret = "${'0'.repeat(64)}"
     [s3_api]
     s3_region = "garage"
     api_bind_addr = "127.0.0.1:${port}"
     root_domain = ".${GARAGE_DOMAIN}"`,
  );
  return spawn(join(PROGRAMS, 'garage'), ['server'], { stdio: 'ignore', env: garageEnvironment(folder) });
}

async function setUpGarage(folder: string): Promise<void> {
  const garage = (...args: readonly string[]) =>
    promisify(execFile)(join(PROGRAMS, 'garage'), args, { env: garageEnvironment(folder) });
  const node = (await garage('node', 'id', '--quiet')).stdout.slice(0, 16);
  await garage('layout', 'assign', '--zone', 'here', '--capacity', '1G', node);
  await garage('layout', 'apply', '--version', '1');
  await garage('key', 'import', '--yes', ACCOUNT.accessKeyId, ACCOUNT.secretAccessKey);
  await garage('key', 'allow', '--create-bucket', ACCOUNT.accessKeyId);
}
