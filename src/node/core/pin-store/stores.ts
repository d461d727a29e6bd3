/** The places where a host stores the encrypted PIN. Each holds one line of text. */
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { connect } from 'node:net';
import { text as readAll } from 'node:stream/consumers';
import { writeAtomically } from '#platform/system';
import { assert } from '#protocol/base';
import * as v from '#protocol/schema';
import type { PinStoreConfig } from './config.ts';

export interface PinStore {
  /** @returns an empty string if nothing is stored */
  read(): Promise<string>;
  /** Resolves when the line will survive a power cut. */
  write(line: string): Promise<void>;
  /** Whether the nodes of two sites could reach it by mistake. */
  readonly mayBeShared: boolean;
}

/** Time limit for one call to a store. A TPM can take many seconds. */
const TIMEOUT_MS = 60_000;
const SERVICE_ACCOUNT = '/var/lib/holdfast-service-account';

export function openPinStore(config: PinStoreConfig, stop: AbortSignal): PinStore {
  const { socket, file, kubernetesSecret, protection } = config;
  if (socket !== undefined) return credentialStore(socket, protection, stop);
  if (file !== undefined) return fileStore(file);
  assert(kubernetesSecret !== undefined, 'the schema demands one store');
  return secretStore(kubernetesSecret, stop);
}

function fileStore(file: string): PinStore {
  return {
    read: async () => (existsSync(file) ? readFileSync(file, 'utf8') : ''),
    write: async (line) => writeAtomically(file, line),
    mayBeShared: true,
  };
}

/**
 * Stores the PIN as a systemd credential. Only root can use systemd's keys, so the core asks
 * deploy/pin-store.sh over a socket.
 */
function credentialStore(path: string, protection: string, signal: AbortSignal): PinStore {
  async function call(command: string): Promise<string> {
    const socket = connect({ path, signal, timeout: TIMEOUT_MS });
    socket.once('timeout', () => socket.destroy(new Error(`${path} does not answer`)));
    socket.write(`${command}\n`);
    const answer = await readAll(socket);
    // Search all lines for the result, because warnings of systemd-creds come before it.
    const result = /^ok (.*)$/m.exec(answer)?.[1];
    if (result === undefined) throw new Error(answer.trim() || `${path} gave no answer`);
    return result;
  }
  return {
    read: () => call('read'),
    write: async (line) => void (await call(`write ${protection} ${line}`)),
    mayBeShared: false,
  };
}

const secret = v.object({ data: v.optional(v.object({ pin: v.optional(v.string()) })) });

/** Stores the PIN in a Kubernetes Secret. It uses the API, because a pod cannot write to a mounted Secret. */
function secretStore(name: string, signal: AbortSignal): PinStore {
  // The kubelet renews the service account's token, so each call reads it again.
  const mounted = (file: string): string => readFileSync(`${SERVICE_ACCOUNT}/${file}`, 'utf8').trim();
  async function call(method: string, body?: object): Promise<string> {
    const sent = request({
      host: process.env['KUBERNETES_SERVICE_HOST'],
      port: process.env['KUBERNETES_SERVICE_PORT'],
      path: `/api/v1/namespaces/${mounted('namespace')}/secrets/${name}`,
      method,
      headers: {
        authorization: `Bearer ${mounted('token')}`,
        'content-type': 'application/merge-patch+json',
      },
      ca: mounted('ca.crt'),
      agent: false,
      signal,
      timeout: TIMEOUT_MS,
    });
    sent.once('timeout', () => sent.destroy(new Error('the API of Kubernetes does not answer')));
    // Ignore the request's error event here. After the headers, the response reports a broken connection too.
    sent.on('error', () => undefined).end(body && JSON.stringify(body));
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    const answer = await readAll(response);
    if (response.statusCode === 403)
      throw new Error(`this pod may not use the Secret ${name}: does the cluster run another site too?`);
    if (response.statusCode !== 200)
      throw new Error(`the API of Kubernetes answers ${response.statusCode} for the Secret ${name}`);
    return answer;
  }
  return {
    read: async () => atob(v.parse(secret, JSON.parse(await call('GET'))).data?.pin ?? ''),
    write: async (line) => void (await call('PATCH', { data: { pin: btoa(line) } })),
    mayBeShared: true,
  };
}
