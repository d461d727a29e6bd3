/** Today's SDK on the devices of a fixture: in this process, at the fixture's time. */
import { existsSync, mkdtempSync } from 'node:fs';
import { Agent, fetch } from 'undici';
import { expect } from 'vitest';
import type { Fetch, Vault } from '../../src/client/index.ts';
import { connect, fileStorage } from '../../src/client/platforms/node/index.ts';
import { fastVerify } from '../../src/platform/openssl/verify.ts';
import { loginAt } from './login.ts';
import type { StoredFleet } from './stored-fleet.ts';

/** This process has today's time, at which the fixture's certificates may have expired. Commands check them. */
const dispatcher = new Agent({ connect: { rejectUnauthorized: false } });
/** Signatures would take most of a test's time in JavaScript. */
const verify = fastVerify();

export const fetchFrom = (stored: StoredFleet): Fetch =>
  ((url: string, init: object) => fetch(stored.moved(url), { ...init, dispatcher })) as unknown as Fetch;

export const loginOf = (stored: StoredFleet, user: string) =>
  loginAt(stored.readJson('fleet/profile.json').accounts, user);

function connectIn(stored: StoredFleet, user: string, folder: string): Promise<Vault> {
  return connect({
    profile: stored.path('fleet/profile.json'),
    login: loginOf(stored, user),
    storage: fileStorage(folder),
    fetch: fetchFrom(stored),
    clock: stored.now,
    verify,
    patienceMs: 120_000,
  });
}

/** @param state the folder that the release's SDK filled */
export function storedDevice(
  stored: StoredFleet,
  user: string,
  state = `devices/${user}-phone`,
): Promise<Vault> {
  expect(existsSync(stored.path(state)), state).toBe(true);
  return connectIn(stored, user, stored.path(state));
}

export const newDevice = (stored: StoredFleet, user: string): Promise<Vault> =>
  connectIn(stored, user, mkdtempSync(stored.path('new-device-')));

/** @returns the key that the passcode opens on a new device, or else the kind of the result */
export async function recoveredKey(stored: StoredFleet, user: string, passcode: string): Promise<string> {
  const got = await (await newDevice(stored, user)).recover(passcode);
  return got.kind === 'opened' ? got.key : got.kind;
}
