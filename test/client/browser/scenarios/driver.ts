/** Passes jobs to browser-thread.ts, and waits for them with or without blocking. */
import { once } from 'node:events';
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from 'node:worker_threads';
import type { Job } from './browser-thread.ts';
import { resultOf } from './wire.ts';

/** A job that needs an answer from the blocked thread would wait for ever. */
const WAIT_MAX_MS = 120_000;

const answered = new Int32Array(new SharedArrayBuffer(4));
const thread = new Worker(new URL('browser-thread.ts', import.meta.url), {
  workerData: { answered },
  execArgv: [],
});

function send(job: Job, isAwaitedSync: boolean): MessagePort {
  const { port1, port2 } = new MessageChannel();
  thread.postMessage({ job, port: port2, isAwaitedSync }, [port2]);
  return port1;
}

export async function ask(job: Job): Promise<string> {
  const port = send(job, false);
  const [outcome] = await once(port, 'message');
  port.close();
  return resultOf(outcome);
}

export function askSync(job: Job): string {
  Atomics.store(answered, 0, 0);
  const port = send(job, true);
  Atomics.wait(answered, 0, 0, WAIT_MAX_MS);
  const outcome = receiveMessageOnPort(port)?.message ?? {
    error: new Error(`no answer to ${job.text?.slice(0, 200)}`),
  };
  port.close();
  return resultOf(outcome);
}

export async function quit(): Promise<void> {
  await ask({ name: 'quit', profileId: 0 });
  await thread.terminate();
}
