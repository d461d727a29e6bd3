/**
 * Connects the core to one server at a time: either a child process that it starts, or a process that
 * connects to its socket.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { createServer } from 'node:net';
import { dirname } from 'node:path';
import type { Duplex } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { listenAtPath } from '#platform/system';
import { HoldfastError } from '#protocol/base';
import { type Log, messageOf } from '../log.ts';
import { SOCKET_VARIABLE } from './protocol.ts';
import type { Session } from './serve.ts';

export interface Servers {
  /** Resolves if no further server will come. */
  readonly failed: Promise<HoldfastError>;
  /** Asks the server to end, and resolves when it has. */
  stop(): Promise<void>;
  /** Closes the socket at once, and resolves when the server has ended. */
  close(): Promise<void>;
}

/** Returns the arguments with which Node runs a server. @param isFirst false once a server has started */
export type ServerCommand = (isFirst: boolean) => readonly string[];

/** The server's child process failed to start or to stop. It has already printed the reason. */
export class ServerFailed extends HoldfastError {
  readonly exitCode: number;

  constructor(exitCode: number) {
    super('configuration', 'the server of this node failed', { exitCode });
    this.exitCode = exitCode;
  }
}

const RESTART_MS = 500;
const REFUSED_MS = 5_000;

/**
 * Starts a server, and another one whenever it ends. A child ends by itself when its socket closes.
 * @param keepsPin whether custodians would have to come again if the core ended now
 */
export function spawnServers(
  command: ServerCommand,
  serve: (stream: Duplex) => Session,
  log: Log,
  keepsPin: () => boolean,
): Servers {
  let session: Session | undefined;
  let isFirst = true;
  let isEnding = false;
  const runOne = async () => {
    const child = spawn(process.execPath, command(isFirst), {
      stdio: ['ignore', 'inherit', 'inherit', 'pipe'],
      env: { ...process.env, [SOCKET_VARIABLE]: '3' },
    });
    await once(child, 'spawn');
    session = serve(child.stdio[3] as Duplex);
    if (isEnding) session.close();
    const reload = (): void => void (session?.hasStarted && child.kill('SIGHUP'));
    process.on('SIGHUP', reload);
    const [code, signal] = (await once(child, 'exit')) as [number | null, string | null];
    process.off('SIGHUP', reload);
    session.close();
    await session.ended;
    isFirst &&= !session.hasStarted;
    return { code: code ?? 0, why: signal ?? `exit code ${code}`, hasStarted: session.hasStarted };
  };
  const run = async (): Promise<number> => {
    while (!isEnding) {
      const { code, why, hasStarted } = await runOne().catch((error) => ({
        code: 0,
        why: messageOf(error),
        hasStarted: false,
      }));
      // A server that exits with an error before it has started will fail again, until somebody corrects the
      // problem that it printed.
      const refused = code !== 0 && !hasStarted;
      if (isEnding || (refused && !keepsPin())) return code;
      log.warn({ why }, 'the server ended: the core starts a new one');
      await pause(refused ? REFUSED_MS : RESTART_MS);
    }
    return 0;
  };
  const exitCode = run();
  const end = async (how: 'stop' | 'close') => {
    isEnding = true;
    session?.[how]();
    await exitCode;
  };
  const failed = new Promise<HoldfastError>((resolve) => {
    void exitCode.then((code) => isEnding || resolve(new ServerFailed(code)));
  });
  return { failed, stop: () => end('stop'), close: () => end('close') };
}

/**
 * Listens at a Unix socket that the core's user and group may use. A second server waits until the first has
 * gone. Nothing that a server does ends the core.
 * @throws `configuration` if the path is in use
 */
export async function acceptServers(
  path: string,
  serve: (stream: Duplex) => Session,
  log: Log,
): Promise<Servers> {
  mkdirSync(dirname(path), { recursive: true, mode: 0o750 });
  let session: Session | undefined;
  let last: Promise<void> = Promise.resolve();
  const listener = createServer({ pauseOnConnect: true }, (socket) => {
    socket.on('error', () => socket.destroy());
    last = last.then(async () => {
      if (socket.destroyed || !listener.listening) return void socket.destroy();
      session = serve(socket);
      socket.resume();
      await session.ended;
      if (listener.listening) log.warn({ socket: path }, 'the server has gone: waiting for another');
    });
  });
  listener.maxConnections = 2;
  await listenAtPath(listener, path, 0o660, 'core.socket: another core listens');
  log.info({ socket: path }, 'waiting for the server: holdfast node server');
  const end = async (how: 'stop' | 'close') => {
    listener.close();
    session?.[how]();
    await last;
  };
  return { failed: new Promise(() => undefined), stop: () => end('stop'), close: () => end('close') };
}
