/** Tests that a node's default delays are mild for an owner who mistypes, and leave time to notice a stranger. */
import './fast-signatures.ts';
import { expect, test } from 'vitest';
import { generateKey, type Vault } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { rulesOf, tenants } from '../../src/node/core/config/tenants.ts';
import * as v from '../../src/protocol/base/schema.ts';
import { DAY_MS, PIN } from './device.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

const accountServices = [{ issuer: 'https://login.example.org', audience: 'vault' }];
const { guessDelaysMs } = rulesOf(v.parse(tenants, [{ name: 'example', accountServices }]))('example');

/** Makes a wrong guess, and returns the wait until the next one. */
async function guessWrong(vault: Vault): Promise<number> {
  const result = await vault.recover('592816');
  if (result.kind !== 'wrong') throw new Error(`the guess was not counted: ${result.kind}`);
  return result.waitMs;
}

/** The waits after the first nine wrong guesses of somebody who guesses as fast as the nodes allow. */
async function fastestWaitsMs(): Promise<number[]> {
  const fleet = new MemoryFleet({ guessDelaysMs });
  const vault = await fleet.connect('dana');
  await vault.store(PIN, generateKey());
  const waitsMs: number[] = [];
  while (waitsMs.length < 9) {
    const waitMs = await guessWrong(vault);
    waitsMs.push(waitMs);
    fleet.advance(waitMs);
  }
  return waitsMs;
}

test('three mistakes cost no time, two more cost minutes, and the other guesses take three days', async () => {
  const waitsMs = await fastestWaitsMs();
  expect(waitsMs.slice(0, 5)).toEqual([0, 0, 0, MINUTE_MS, 5 * MINUTE_MS]);
  expect(waitsMs.slice(4).reduce((sum, waitMs) => sum + waitMs)).toBeGreaterThan(3 * DAY_MS);
});

test('a phone that refreshed just before the fifth wrong guess raises an urgent alert a day before the last', async () => {
  const fleet = new MemoryFleet({ guessDelaysMs });
  const [stranger, key] = [await fleet.connect('dana'), generateKey()];
  await (await fleet.connect('dana')).store(PIN, key);
  const phone = fleet.openBackupAccount('dana');
  await phone.unlock({ key });
  for (let guess = 1; guess < 5; guess += 1) fleet.advance(await guessWrong(stranger));
  await phone.refresh();

  let alertedMs: number | undefined;
  for (let guess = 5; guess < 10; guess += 1) {
    const nextGuessMs = fleet.nowMs + (await guessWrong(stranger));
    while (fleet.nowMs < nextGuessMs) {
      fleet.advance(Math.min(HOUR_MS, nextGuessMs - fleet.nowMs));
      const { urgentAlerts } = await phone.prepareBackup();
      if (urgentAlerts.some(({ kind }) => kind === 'wrong-guesses')) alertedMs ??= fleet.nowMs;
    }
  }
  expect(alertedMs).toBeLessThanOrEqual(fleet.nowMs - DAY_MS);
});
