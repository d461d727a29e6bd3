/**
 * Checks before a backup that its owner could get the backup key back. Another device may have replaced or
 * deleted the key, and somebody with the login may have locked the passcode or announced a replacement.
 * Backups run unattended, so this is where the owner hears of it.
 *
 *   HOME/key-check.json   what the fleet said last, for backups that cannot reach it
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { systemClock } from '#protocol/base';
import * as v from '#protocol/schema';
import { isTolerable } from '../fleet/candidate-fleets.ts';
import { withSession } from '../fleet/connect.ts';
import { describeSeconds, shortRecipient } from '../format.ts';
import type { DeviceHome } from '../home.ts';
import { checkV1Key } from '../move/v1-key-check.ts';
import { deduplicate, type Log } from '../ui.ts';
import { assessKey, type KeyHealth } from './key-health.ts';

/** A laptop may be offline for a holiday. After this long, nobody knows whether its key still exists. */
const UNCONFIRMED_MS = 30 * 86_400_000;

const lastCheck = v.object({ key: v.string(), atMs: v.int(), risks: v.array(v.string()) });

/**
 * Also finishes what this device began. If no fleet can be asked, the backup continues.
 * @returns what endangers the key
 * @throws `superseded`, `not-found`, `locked` if nothing would open the backup
 */
export async function requireRecoverableKey(home: DeviceHome, log: Log): Promise<readonly string[]> {
  const { refusal, risks } = await checkKey(home, deduplicate(log));
  if (refusal !== undefined) throw refusal;
  return risks;
}

/** Warns of what endangers the key. @returns `own` also if no fleet can be asked */
export async function checkKeyStatus(home: DeviceHome, log: Log): Promise<KeyHealth['keeps']> {
  const health = await checkKey(home, log);
  if (health.keeps === 'own') for (const risk of risksOf(health)) log(`warning: ${risk}`);
  return health.keeps;
}

const risksOf = ({ refusal, risks }: KeyHealth): readonly string[] =>
  refusal === undefined ? risks : [refusal.message];

async function checkKey(home: DeviceHome, log: Log): Promise<KeyHealth> {
  try {
    const health = (await checkV1Key(home, log)) ?? (await askFleets(home, log));
    await saveLastCheck(home, risksOf(health));
    return health;
  } catch (error) {
    if (!isTolerable(error)) throw error;
    const unasked = `could not ask the fleet whether it still keeps your backup key: ${error.message}`;
    // These do not pass by themselves.
    if (['pass-refused', 'wrong-fleet', 'configuration'].includes(error.code))
      return { keeps: 'own', risks: [unasked] };
    log(unasked);
    return { keeps: 'own', risks: await risksFromLastCheck(home) };
  }
}

function askFleets(home: DeviceHome, log: Log): Promise<KeyHealth> {
  return withSession(
    home,
    log,
    async (active) => {
      const health = await assessKey(active);
      if (health.keeps === 'own') return health;
      // The key may be in a fleet that is being retired, until the person moves it.
      for (const { fleet } of active.otherFleets) {
        const there = await withSession(home, log, assessKey, fleet.id);
        if (there.keeps === 'own') return there;
      }
      return health;
    },
    'active',
  );
}

const fileOf = (home: DeviceHome): string => join(home.path, 'key-check.json');
const keyOf = async (home: DeviceHome): Promise<string> =>
  shortRecipient((await home.load()).backup?.recipient ?? '');

async function saveLastCheck(home: DeviceHome, risks: readonly string[]): Promise<void> {
  const text = JSON.stringify({ key: await keyOf(home), atMs: systemClock(), risks });
  try {
    writeFileSync(fileOf(home), text, { mode: 0o600 });
  } catch {
    // A full local disk must not prevent a backup to another place.
  }
}

async function risksFromLastCheck(home: DeviceHome): Promise<readonly string[]> {
  const last = readLast(home);
  if (last?.key !== (await keyOf(home))) {
    await saveLastCheck(home, []);
    return [];
  }
  const sinceMs = systemClock() - last.atMs;
  const since = describeSeconds(Math.max(0, sinceMs) / 1000);
  const known = last.risks.map((risk) => `when the fleet last answered, ${since} ago: ${risk}`);
  return sinceMs < UNCONFIRMED_MS
    ? known
    : [...known, `no fleet has confirmed for ${since} that it keeps your key: run holdfast status`];
}

function readLast(home: DeviceHome): v.Output<typeof lastCheck> | undefined {
  try {
    return v.parse(lastCheck, JSON.parse(readFileSync(fileOf(home), 'utf8')));
  } catch {
    return undefined;
  }
}
