/**
 * Checks before a backup that its owner could get the backup key back. Another device may have replaced or
 * deleted the key, and somebody with the login may have locked the passcode or announced a replacement.
 * Backups run unattended, so this is where the owner hears of it.
 *
 *   HOME/key-check.json   what the fleet said last, for backups that cannot reach it
 */

import { systemClock } from '#protocol/base';
import * as v from '#protocol/schema';
import { ownerIn } from '../account/local-keys.ts';
import { isTolerable } from '../fleet/candidate-fleets.ts';
import { type DeviceSession, withSession } from '../fleet/connect.ts';
import { describeSeconds, shortRecipient } from '../format.ts';
import type { DeviceHome } from '../home.ts';
import { noteFile } from '../notes.ts';
import { deduplicate, type Log } from '../ui.ts';
import { checkV1Key } from '../v1/key-check.ts';
import { assessKey, type KeyHealth, replacedKey } from './key-health.ts';

/** A laptop may be offline for a holiday. After this long, nobody knows whether its key still exists. */
const UNCONFIRMED_MS = 30 * 86_400_000;

const lastCheck = noteFile(
  'key-check.json',
  v.object({
    key: v.string(),
    atMs: v.int(),
    risks: v.array(v.string()),
    isReplaced: v.optional(v.boolean(), false),
  }),
);

/**
 * Also finishes what this device began. If no fleet can be asked, the backup continues, unless one has
 * said before that the key was replaced.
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
    const isReplaced = health.keeps === 'nothing' ? await isKnownReplaced(home) : health.keeps === 'other';
    await saveLastCheck(home, risksOf(health), isReplaced);
    return health;
  } catch (error) {
    if (!isTolerable(error)) throw error;
    if (await isKnownReplaced(home)) return replacedKey();
    const unasked = `could not ask the fleet whether it still keeps your backup key: ${error.message}`;
    // These errors do not go away by themselves, so they count as a risk.
    if (['pass-refused', 'wrong-fleet', 'configuration'].includes(error.code))
      return { keeps: 'own', risks: [unasked] };
    log(unasked);
    return { keeps: 'own', risks: await risksFromLastCheck(home) };
  }
}

function askFleets(home: DeviceHome, log: Log): Promise<KeyHealth> {
  const ask = ({ vault, profile }: DeviceSession) => vault.account.health(ownerIn(profile));
  const assess = async (active: DeviceSession): Promise<KeyHealth> => {
    const health = await ask(active);
    if (health.fleet === active.fleet.fleet.id) return assessKey(health, active, home);
    // A session in that fleet finishes what this device began there, which may change the answer.
    return withSession(home, log, async (there) => assessKey(await ask(there), there, home), health.fleet);
  };
  return withSession(home, log, assess, 'active');
}

const keyOf = async (home: DeviceHome): Promise<string> =>
  shortRecipient((await home.load()).backup?.recipient ?? '');

/** Tells whether a fleet has said that the account has another key than this device. It asks none. */
export async function isKnownReplaced(home: DeviceHome): Promise<boolean> {
  const last = lastCheck.read(home);
  return last?.isReplaced === true && last.key === (await keyOf(home));
}

async function saveLastCheck(home: DeviceHome, risks: readonly string[], isReplaced = false): Promise<void> {
  lastCheck.save(home, { key: await keyOf(home), atMs: systemClock(), risks: [...risks], isReplaced });
}

async function risksFromLastCheck(home: DeviceHome): Promise<readonly string[]> {
  const last = lastCheck.read(home);
  if (last?.key !== (await keyOf(home))) {
    await saveLastCheck(home, []);
    return [];
  }
  const sinceMs = systemClock() - last.atMs;
  const since = describeSeconds(Math.max(0, sinceMs) / 1000);
  const lastRisks = last.risks.map((risk) => `when the fleet last answered, ${since} ago: ${risk}`);
  return sinceMs < UNCONFIRMED_MS
    ? lastRisks
    : [...lastRisks, `no fleet has confirmed for ${since} that it keeps your key: run holdfast status`];
}
