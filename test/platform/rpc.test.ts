/** A call to a thread or a child process gets its own answer, its error, or the news that the other side ended. */
import { fork } from 'node:child_process';
import { Worker } from 'node:worker_threads';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Remote } from '../../src/platform/rpc.ts';
import { HoldfastError } from '../../src/protocol/base/errors.ts';
import type { Served } from './rpc-program.ts';

const FILE = new URL('./rpc-program.ts', import.meta.url);

describe.each([
  ['thread', () => new Worker(FILE)],
  ['process', () => fork(FILE, { serialization: 'advanced', execArgv: [] })],
])('a %s', (_, start) => {
  function connect() {
    const port = start();
    const stop = async () => void ('terminate' in port ? await port.terminate() : port.kill());
    onTestFinished(stop);
    const events: string[] = [];
    const onEnd = vi.fn(() => new Error('ended'));
    const remote = new Remote<Served, string>(port, { onEnd, onEvent: (event) => events.push(event) });
    return { remote, events, onEnd, stop };
  }

  test('answers calls in any order, sends events, and keeps the codes of errors', async () => {
    const { remote, events } = connect();
    expect(await Promise.all([remote.call('wait'), remote.call('release', 7n)])).toEqual([7n, undefined]);
    expect(events).toEqual(['released']);
    const refusal = await remote.call('refuse').catch((error: unknown) => error);
    expect(refusal).toBeInstanceOf(HoldfastError);
    expect(refusal).toMatchObject({ code: 'locked', message: 'no', evidence: { tried: 10 } });
    await expect(remote.call('read', '/no/such/file')).rejects.toMatchObject({ code: 'ENOENT' });
  });

  test('that ends fails the waiting calls and all later ones, and that is reported once', async () => {
    const { remote, onEnd } = connect();
    const calls = await Promise.allSettled([remote.call('wait'), remote.call('exit')]);
    expect(calls).toMatchObject(Array(2).fill({ reason: { message: 'ended' } }));
    await expect(remote.call('wait')).rejects.toThrow('ended');
    expect(onEnd).toHaveBeenCalledOnce();
  });

  test('that is ended on purpose is not reported', async () => {
    const { remote, onEnd, stop } = connect();
    const waiting = remote.call('wait');
    remote.end(new Error('closed'));
    await expect(waiting).rejects.toThrow('closed');
    await stop();
    expect(onEnd).not.toHaveBeenCalled();
  });
});
