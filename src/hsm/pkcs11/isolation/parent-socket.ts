/** Connects a thread of a module's process with the parent process (module-process.ts). */
import { Socket } from 'node:net';
import { isMainThread, workerData } from 'node:worker_threads';
import { StreamPort } from '#platform/system';
import { assert } from '#protocol/base';

/** Opens this thread's socket to the parent. The thread ends when the parent closes the socket. */
export function parentSocket(): StreamPort {
  assert(!isMainThread, 'this runs in a worker thread');
  const socket = new Socket({ fd: workerData as number, readable: true, writable: true });
  return new StreamPort(socket.on('error', () => undefined).on('close', () => process.exit()));
}
