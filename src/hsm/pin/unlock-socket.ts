/**
 * The unlock socket: a Unix socket where custodians give their shares to a program that waits for a token's
 * PIN. Nodes and witnesses open it when they start (pin.ts). cards/unlock-client.ts is the custodian's side.
 *
 * It does not authenticate clients, because shares can be verified and it reveals nothing. But
 * nobody else may write to the socket's folder. (Attack: somebody puts their own socket there, and custodians
 * give it their shares.)
 */
import { existsSync, lstatSync, mkdirSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { dirname } from 'node:path';
import { listenAtPath, oneAtATime, toErrorData } from '#platform/system';
import { fail, HoldfastError, type Secret } from '#protocol/base';
import { ShareCollector } from './share-collector.ts';
import {
  CUSTODY_TYPE,
  formatLine,
  IDLE_MS,
  linesOf,
  type PinProtection,
  readLine,
  shareMessage,
  type UnlockState,
} from './unlock-messages.ts';

export interface UnlockSocket {
  /**
   * Resolves with the PIN when the last required share arrives. It never resolves if the unlock socket is
   * closed before that.
   */
  readonly pin: Promise<Secret<string>>;
  /** Closes the unlock socket and removes the socket. */
  close(): Promise<void>;
}

/**
 * Called after each share with the state of the unlock socket, and with the reason if the share was refused.
 */
export type ShareListener = (state: UnlockState, refused?: HoldfastError) => void;

const CLIENTS_MAX = 8;

export interface UnlockOptions {
  /** The name of the ceremony on the cards. */
  readonly ceremony: string;
  /** The token's label. */
  readonly token: string;
  /** The path of the socket. */
  readonly socket: string;
  readonly storesPin?: PinProtection | undefined;
}

/**
 * Waits for a token's PIN until enough custodians have given their shares.
 * @param onShare called after each share
 * @param waiting called when the unlock socket is open
 * @throws the reason of `stop` if it was aborted; `configuration` if others can write to the socket's folder
 */
export async function waitForCustodians(
  { ceremony, token, socket, storesPin }: UnlockOptions,
  onShare: ShareListener,
  waiting: () => void,
  stop: AbortSignal,
): Promise<Secret<string>> {
  const unlock = await openUnlockSocket(
    socket,
    new ShareCollector({ ceremony, token, pin: 'user' }),
    onShare,
    storesPin,
  );
  waiting();
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => unlock.close());
  return await new Promise((resolve, reject) => {
    const aborted = () => reject(stop.reason);
    if (stop.aborted) aborted();
    stop.addEventListener('abort', aborted, { once: true });
    void unlock.pin.then(resolve);
  });
}

/** @throws `configuration` if others can write to the socket's folder, or another program uses the socket */
export async function openUnlockSocket(
  path: string,
  collector: ShareCollector,
  onShare: ShareListener,
  storesPin?: PinProtection,
): Promise<UnlockSocket> {
  requireOwnFolder(dirname(path));
  const { promise: pin, resolve } = Promise.withResolvers<Secret<string>>();
  const state = (): UnlockState => ({
    type: CUSTODY_TYPE,
    ceremony: collector.entrusted.ceremony,
    token: collector.entrusted.token,
    ...collector.progress,
    ...(storesPin && { storesPin }),
  });
  const inTurn = oneAtATime();
  const receive = async (client: Socket): Promise<void> => {
    client.write(formatLine(state()));
    const line = await linesOf(client)();
    if (line === undefined) return void client.end();
    try {
      const found = await inTurn(() => collector.take(readLine(shareMessage, line).share));
      onShare(state());
      client.end(formatLine(state()));
      if (found !== undefined) resolve(found);
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      onShare(state(), error);
      client.end(formatLine({ error: toErrorData(error) }));
    }
  };
  const clients = new Set<Socket>();
  const server = createServer((client) => {
    clients.add(client);
    client.once('close', () => clients.delete(client));
    client.on('error', () => client.destroy());
    client.setTimeout(IDLE_MS, () => client.destroy());
    receive(client).catch(() => client.destroy());
  });
  server.maxConnections = CLIENTS_MAX;
  await listenAtPath(server, path, 0o600, 'another program waits for custodians');
  return {
    pin,
    close: async () => {
      const closed = new Promise((resolve) => server.close(resolve));
      for (const client of clients) client.destroySoon();
      await closed;
      await inTurn.idle();
      collector.clear();
    },
  };
}

function requireOwnFolder(folder: string): void {
  try {
    // A pod's volumes are world-writable, so create a private folder inside the volume.
    if (!existsSync(folder)) mkdirSync(folder, 0o700);
  } catch (error) {
    fail(
      'configuration',
      `${folder} is missing, and cannot be made: the custodians' socket needs a folder of its own`,
      {},
      error,
    );
  }
  const { uid, mode } = lstatSync(folder);
  if ((uid === process.getuid?.() || uid === 0) && (mode & 0o022) === 0) return;
  fail(
    'configuration',
    `${folder} must belong to this user or to root, and nobody else may write to it: they could take the shares`,
    {
      uid,
      mode: (mode & 0o7777).toString(8),
    },
  );
}
