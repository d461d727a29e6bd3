/**
 * The core's client for the host's agent, which does all TPM operations on an appliance. Uses HTTP on a Unix
 * socket.
 */
import { request } from 'node:http';
import { json } from 'node:stream/consumers';
import type { TakeoverPort } from '#node/host-agent';
import { type Code, fail } from '#protocol/base';
import type { AnchorPort } from './anchored-counters.ts';

/** Returns the client. Its calls throw the agent's refusals, and socket errors. */
export function agentAt(socketPath: string): AnchorPort & TakeoverPort {
  const ask = (name: keyof AnchorPort | keyof TakeoverPort) => async (sequence?: string) => {
    const answer = await new Promise<unknown>((resolve, reject) =>
      request({ socketPath, method: 'POST', path: `/${name}?${sequence}`, agent: false }, (response) =>
        resolve(json(response)),
      )
        .on('error', reject)
        .end(),
    );
    const { error, ...value } = answer as {
      anchor: string;
      lacking?: number;
      error?: { code: Code; message: string };
    };
    return error === undefined ? value : fail(error.code, error.message);
  };
  return {
    start: ask('start'),
    raise: ask('raise'),
    stop: ask('stop'),
    allowUnverified: ask('allowUnverified'),
    allowUnclean: ask('allowUnclean'),
    allowReset: ask('allowReset'),
    lastTakeover: ask('lastTakeover'),
    tookOver: ask('tookOver'),
  };
}
