/** Implements HTTP, files and cryptography on top of the host's functions. */
import { fail, fromBase64url, HoldfastError, toBase64url, utf8 } from '#protocol/base';
import type { Argon2id } from '#protocol/client';
import type { DeviceFiles } from '../mobile/files.ts';
import type { MobilePlatform } from '../mobile/platform.ts';
import { ask, type FileFunctions, host } from './host.ts';
import type { OpenRequests } from './open-requests.ts';

/** The size limit of a response body. Only a range request for a stored object may need more. */
const BODY_BYTES_MAX = 8 << 20;

interface ResponseHead {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Builds a minimal `Response` with only the members that the SDK reads. */
function responseOf({ status, headers }: ResponseHead, body: Uint8Array): Response {
  const steps = [{ done: false, value: body }];
  const reader = { read: async () => steps.pop() ?? { done: true }, cancel: async () => undefined };
  return {
    ok: status >= 200 && status < 300,
    status,
    headers: new Map(Object.entries(headers ?? {}).map(([name, value]) => [name.toLowerCase(), value])),
    body: { getReader: () => reader },
  } as unknown as Response;
}

function fetchOf(account: number, requests: OpenRequests, ca?: string): MobilePlatform['fetch'] {
  return async (url, { method = 'GET', headers = {}, body, signal }) => {
    const [, first = 0, last = 0] =
      /(\d+)-(\d+)/.exec((headers as Record<string, string>)['range'] ?? '') ?? [];
    const bytesMax = Math.max(BODY_BYTES_MAX, Number(last) - Number(first) + 1);
    const payload = typeof body === 'string' ? utf8(body) : (body as Uint8Array | undefined);
    const params = [{ vault: account, method, url, headers, bytesMax, ca }];
    const answer = await requests.ask<ResponseHead>('fetch', params, { payload, signal });
    return responseOf(answer.result, answer.payload ?? new Uint8Array());
  };
}

const argon2id: Argon2id = async (password, salt, { memoryKiB, passes, parallelism }) => {
  const input = { password: toBase64url(password), salt: toBase64url(salt), memoryKiB, passes, parallelism };
  const hash = await ask<string>('argon2id', input).catch((error: Error) =>
    fail('system', `the host cannot compute Argon2id: ${error.message}`, {}, error),
  );
  return fromBase64url(hash);
};

/**
 * Rethrows a host's file error with a `code`. Native bridges pass only an error's message, so the message begins
 * with the name of the POSIX error.
 */
function rethrowWithCode(error: unknown): never {
  if (error instanceof HoldfastError) throw error;
  const message = error instanceof Error ? error.message : String(error);
  throw Object.assign(new Error(message), { code: /^E[A-Z]+\b/.exec(message)?.[0] ?? 'EIO' });
}

function filesOf(functions: FileFunctions, requests: OpenRequests): DeviceFiles {
  function call<T>(name: string, ...args: unknown[]): T {
    if (functions[name] === undefined) fail('configuration', `holdfastHost.files lacks "${name}"`);
    try {
      return functions[name](...args) as T;
    } catch (error) {
      return rethrowWithCode(error);
    }
  }
  return {
    stat: (path, followsLinks) => JSON.parse(call('stat', path, followsLinks)),
    list: (path) => JSON.parse(call('list', path)),
    space: (path) => (functions['space'] ? JSON.parse(call('space', path)) : { freeBytes: 0, totalBytes: 0 }),
    makeFolder: (path) => call('makeFolder', path),
    read: (path, offset, length) => call('read', path, offset, length),
    write: (path, offset, bytes) => call('write', path, offset, bytes),
    setModified: (path, timeMs) => functions['setModified'] && call('setModified', path, timeMs),
    rename: (from, to) => call('rename', from, to),
    remove: (path) => call('remove', path),
    sync: (path) => requests.ask('syncFile', [path]).then(() => undefined, rethrowWithCode),
  };
}

/**
 * Returns the mobile platform that is backed by the host.
 * @param account the account's handle, by which the host chooses the HTTP client
 */
export function platformFor(account: number, requests: OpenRequests): MobilePlatform {
  const { primitives, files } = host();
  if (!primitives || !files) return fail('configuration', 'holdfastHost needs "primitives" and "files"');
  return {
    primitives,
    argon2id,
    fetch: fetchOf(account, requests),
    fetchTrusting: (ca) => fetchOf(account, requests, ca),
    watchesSilence: true,
    files: filesOf(files, requests),
  };
}
