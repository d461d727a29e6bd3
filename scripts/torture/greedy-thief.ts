/**
 * A thief who guesses a passcode to its end, and then asks for one guess more. Our client stops by itself at
 * the limit, and at a lock. So only a client that was tampered with shows whether the nodes stop, too.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { PASSCODE } from '#protocol/registration';
import type { PendingStore, Recovered } from '../../src/client/index.ts';
import type { PasskeyClient } from '../../src/client/vault/passkeys/passkey-client.ts';
import type { Fetch } from '../../src/client/vault/transport/fleet-http.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { blindInput, type Input } from '../../src/protocol/device/open-secret.ts';
import { DELAYS_MS } from './cluster.ts';

const HURRY_MS = 400;
const LONGEST_MS = Math.max(...DELAYS_MS);
/** A node that would count the guess may refuse the first request because it comes too soon. */
const REFUSALS = 2;

/**
 * @param guess makes one wrong guess; with `isForged`, under a number that `forge` chose
 * @param sparing if set, the thief stops when only so many guesses are left
 * @returns whether the nodes have refused forged numbers
 */
export async function drain(
  guess: (isForged: boolean) => Promise<Recovered | undefined>,
  stop: AbortSignal,
  sparing = -1,
): Promise<boolean> {
  for (let isForged = false, refusals = 0; !stop.aborted;) {
    const got = await guess(isForged);
    if (got?.kind === 'wrong' && got.guessesLeft <= sparing) return false;
    if (got?.kind === 'last-guess' && isForged) refusals += 1;
    if (refusals === REFUSALS) return true;
    if (got?.kind === 'last-guess') isForged = true;
    if (got?.kind === 'wrong') isForged = got.guessesLeft === 0;
    await sleep(pauseMs(got));
  }
  return false;
}

/**
 * The judge measures a delay from when a guess was first sent until the next one was answered. That is exact
 * only if the first did not have to wait, and the next came too soon. So the thief is patient and hasty in
 * turn.
 */
function pauseMs(got: Recovered | undefined): number {
  if (got?.kind === 'wrong') return got.guessesLeft > 0 && got.guessesLeft % 2 === 0 ? got.waitMs : 0;
  return got === undefined || got.kind === 'last-guess' ? LONGEST_MS : HURRY_MS;
}

/** Writes a guess with the next number into the device's memo. The client takes it for an interrupted one. */
export async function forge(client: PasskeyClient, pendingStore: PendingStore, input: Input): Promise<void> {
  const { registration, reports } = await client.status(PASSCODE);
  if (registration === undefined) return;
  const { slot, generation, digest } = registration;
  const memo = await pendingStore.load(slot);
  const attempt =
    1 + Math.max(0, ...reports.filter((report) => report.digest === digest).map(({ tried }) => tried));
  await pendingStore.save(slot, {
    ...memo,
    attempt: { generation, digest, attempt, ...blindInput(input, systemRandom) },
  });
}

/** Takes the certificate of a lock out of each status, so that the client goes on. */
export function hidingLocks(fetch: Fetch): Fetch {
  return async (url, init) => {
    const answer = await fetch(url, init);
    if (!url.endsWith('/status')) return answer;
    return Response.json(
      { ...((await new Response(answer.body).json()) as object), lock: undefined },
      { status: answer.status },
    );
  };
}
