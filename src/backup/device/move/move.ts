/**
 * Moves the backup key to a newer fleet. It recovers the key from the old fleet, deposits it in the one that
 * takes registrations, recovers it from there to check that it is the same, and only then deletes the old
 * one. Between these steps only the fleets and the client's memos hold state. So if a move is interrupted,
 * run it again. Meanwhile both fleets hold the key under the same passcode, and each allows its own ten
 * guesses.
 */

import { type ActiveWay, DEFAULT_KDF, PASSCODE, type VaultClient, type WayIn } from '#client';
import type { Prompt } from '#platform/prompts';
import { assert, fail, type Id } from '#protocol/base';
import type { BackupKey } from '../../format/key.ts';
import type { RecordKey } from '../../format/record.ts';
import { loadRecord, saveHeader, type Version } from '../../storage/versions.ts';
import { depositAt, opensKeyOf } from '../account/account.ts';
import { expectDeposited, makeNote } from '../account/deposit-outcome.ts';
import { recordKeyIn, withBackupKey } from '../account/local-keys.ts';
import { askEachOnce, type Prompts, promptFor, type RecoveredKey, recoverKey } from '../account/recovery.ts';
import { versionsAt } from '../backups/restore.ts';
import { type DeviceSession, withSession } from '../fleet/connect.ts';
import { wayName } from '../format.ts';
import type { DeviceHome } from '../home.ts';
import { deduplicate, type Log } from '../ui.ts';
import { HOW_TO_MOVE, isInV1Fleet, namesV1Fleet } from './v1-fleet.ts';
import { copyOne, moveAll } from './with-key.ts';

export interface Move {
  readonly way: WayIn['kind'];
  readonly from: Id;
  readonly to: Id;
  /**
   * False if the person did not provide this way in (for one that is not typed: any other one). It stays in the old
   * fleet.
   */
  readonly done: boolean;
  /** The way in opens an earlier backup key. It stays in the old fleet, for the backups of that time. */
  readonly otherKey?: true;
  /** The old fleet runs release 0.1 (move-v1.ts). */
  readonly older?: true;
}

/** A way in that the new fleet has too. */
export interface CopiedWay {
  readonly way: WayIn;
  readonly found: RecoveredKey;
}

/**
 * Moves the key from every fleet that is being retired.
 * @returns what was moved; empty if no such fleet holds anything of this account, and then nobody is asked
 * @throws errors of recovering and depositing; `not-allowed` if the newer fleet holds another key
 */
export function moveKey(home: DeviceHome, ask: Prompts, rawLog: Log): Promise<readonly Move[]> {
  const log = deduplicate(rawLog);
  const prompts = askEachOnce(ask);
  return withSession(
    home,
    log,
    (target) => {
      target.client.requireRegistering();
      return fromRetiringFleets(home, target, log, (source) => moveFrom(home, source, target, prompts, log));
    },
    'active',
  );
}

async function fromRetiringFleets(
  home: DeviceHome,
  target: DeviceSession,
  log: Log,
  move: (source: DeviceSession) => Promise<readonly Move[]>,
): Promise<readonly Move[]> {
  const moves: Move[] = [];
  for (const { fleet } of target.entry.fleets.filter(({ state }) => state === 'retiring'))
    moves.push(...(await withSession(home, log, move, fleet.id)));
  return moves;
}

async function moveFrom(
  home: DeviceHome,
  source: DeviceSession,
  target: DeviceSession,
  prompts: Prompts,
  log: Log,
): Promise<readonly Move[]> {
  const held = await source.client.activeWays();
  const [top] = held;
  if (top === undefined) return [];
  // An interrupted move may have moved the passcode already.
  const { core } =
    (top.way === PASSCODE ? undefined : await target.client.registration(PASSCODE)) ?? top.registration;
  const moves: Move[] = [];
  const moved: CopiedWay[] = [];
  const copied = async (one: ActiveWay, first: RecoveredKey | undefined) => {
    if (one.way.kind === 'passcode' || one.way.kind === 'recovery-code') {
      const ask = promptFor(one.way, prompts);
      return (
        ask &&
        copyTo(target.client, one.way, await recoverKey(source.client, { way: one.way, ask }, log), ask, log)
      );
    }
    if (first !== undefined) await copyOne(target.client, one, first, log);
    return first;
  };
  for (const one of held) {
    const { way } = one;
    const isOwn = opensKeyOf(one.registration, core.ownerKey);
    const found = isOwn ? await copied(one, moved[0]?.found) : undefined;
    if (found !== undefined) moved.push({ way, found });
    moves.push(moveOf(way, source, target, found !== undefined, isOwn));
  }
  await finishMove(home, source, target, moved, log);
  return moves;
}

/** Lets this device use the new fleet, and deletes in the old one what was moved. */
export async function finishMove(
  home: DeviceHome,
  source: DeviceSession,
  target: DeviceSession,
  moved: readonly CopiedWay[],
  log: Log,
): Promise<void> {
  const [first] = moved;
  if (first === undefined) return;
  // From here on this device's backups name the new fleet. After a crash before this line they name the old
  // one, which still holds the key.
  await home.save(
    await withBackupKey(source.profile, first.found.key, depositAt(target, first.found.recipient)),
  );
  // The way in that the person typed is deleted last. After a crash the next move asks for it again, and
  // deletes the rest too.
  for (const { way, found } of moved.toReversed()) {
    log(`deleting the backup key under your ${wayName(way)} in the old fleet`);
    const outcome = await source.client.remove(way, {
      authority: found.authority,
      movedTo: target.client.fleet,
    });
    expectDeposited(outcome);
  }
}

/** Copies the key to the new fleet, and checks that both hold the same one. */
export async function copyTo(
  target: VaultClient,
  way: WayIn,
  found: RecoveredKey,
  ask: Prompt,
  log: Log,
): Promise<RecoveredKey> {
  if ((await target.registration(way)) === undefined) {
    log(`depositing the backup key with the new fleet under the same ${wayName(way)}`);
    const note = makeNote(found.recipient);
    const { policy } = found.authority.registration.core;
    const kdf = way.kind === 'passcode' ? DEFAULT_KDF : ({ kind: 'none' } as const);
    assert(found.input, 'a way in that is typed has an input');
    const outcome = await target.deposit(way, found.key, found.input, { note, policy, kdf });
    // An interrupted move may have deposited the key already. The next step checks that it is the same.
    expectDeposited(outcome, outcome.kind === 'deposited' ? outcome.note : note);
  }
  const there = await recoverKey(target, { way, ask }, log);
  if (there.recipient !== found.recipient) {
    fail(
      'not-allowed',
      `the new fleet holds another backup key under your ${wayName(way)}: nothing was moved, and nothing was deleted`,
      {
        old: found.recipient,
        new: there.recipient,
      },
    );
  }
  return found;
}

/**
 * Does the same as `moveKey` with the backup key instead of the person's input. It moves every way in that
 * was made with this key.
 * @returns what was moved, and what stays; empty if no fleet that is being retired holds anything of this
 *   account
 * @throws as `moveKey`
 */
export async function moveWithKey(home: DeviceHome, key: BackupKey, rawLog: Log): Promise<readonly Move[]> {
  if (isInV1Fleet(await home.load()))
    fail(
      'not-allowed',
      `a fleet of the older release is left with the passcode or the recovery code, not with the key: ${HOW_TO_MOVE}`,
    );
  const log = deduplicate(rawLog);
  const all = (target: DeviceSession) =>
    fromRetiringFleets(home, target, log, (source) => moveFromWithKey(home, source, target, key, log));
  return withSession(home, log, all, 'active');
}

async function moveFromWithKey(
  home: DeviceHome,
  source: DeviceSession,
  target: DeviceSession,
  key: BackupKey,
  log: Log,
): Promise<readonly Move[]> {
  const adopt = async (recipient: string) =>
    home.save(await withBackupKey(source.profile, key, depositAt(target, recipient)));
  const { copied, others } = await moveAll(source.client, target.client, key, adopt, log);
  return [
    ...copied.map((way) => moveOf(way, source, target, true)),
    ...others.map((way) => moveOf(way, source, target, false, false)),
  ];
}

export function moveOf(
  { kind }: WayIn,
  { client: from }: DeviceSession,
  { client: to }: DeviceSession,
  done: boolean,
  isOwn = true,
): Move {
  return { way: kind, from: from.fleet, to: to.fleet, done, ...(!isOwn && { otherKey: true }) };
}

/** Says why a way in stays in the old fleet, and what to do. */
export function describeUnmoved({ way, from, otherKey, older }: Move): string {
  const name = wayName({ kind: way });
  const fleet = `fleet ${from.slice(0, 8)}`;
  if (older && !otherKey)
    return way === 'passcode'
      ? `Your old passcode stays in ${fleet} until that fleet is shut down. The new fleet does not need it.`
      : `Your ${name} was not moved. It works in ${fleet} until that fleet is shut down: move it too (holdfast move --only-recovery-code), or make a new one.`;
  if (!otherKey)
    return `Your ${name} was not moved. It works in ${fleet} until that fleet is retired: move it too (holdfast move --with-key), or make a new one.`;
  const next = {
    passcode: '',
    'recovery-code': ' For your new key, make a new code: holdfast recovery-code generate',
    passkey: ' For your new key, add it again: holdfast passkey add',
    contacts: ' For your new key, name them again: holdfast contact add',
    'key-history': '',
    secrets: ' The app that keeps them needs the earlier key to take them over.',
  }[way];
  return `Your earlier ${name} was not moved: it opens only backups from before your new key. Restore those that you need before ${fleet} is retired.${next}`;
}

export interface HeaderUpdate {
  readonly target: string;
  /** False if the backup has another key. It is unchanged then. */
  readonly done: boolean;
  /** It was made in a fleet of release 0.1. Such a header needs no update, and gets none. */
  readonly older?: true;
}

/**
 * Updates the headers beside backups to name the fleet that holds the key now. Restoring works without this
 * too (fleet/candidate-fleets.ts).
 */
export async function updateHeaders(
  home: DeviceHome,
  targets: readonly string[],
): Promise<readonly HeaderUpdate[]> {
  const profile = await home.load();
  const { backup } = profile;
  const recordKey = recordKeyIn(profile);
  const renamed: HeaderUpdate[] = [];
  for (const target of targets) {
    const versions = await versionsAt(target, undefined);
    let done = false;
    for (const version of versions) {
      const { at, header } = version;
      if (backup === undefined || header === undefined || !('fleet' in header) || header.slot !== backup.slot)
        continue;
      if (header.recipient !== backup.recipient && !(await isGenuine(version, recordKey))) continue;
      const { fleet, entry } = backup;
      if (header.fleet !== fleet) await saveHeader(at, { ...header, fleet, entry });
      done = true;
    }
    const isOlder = versions.some(
      ({ header, ...version }) => header && 'fleet' in header && namesV1Fleet({ ...version, header }),
    );
    renamed.push({ target, done, ...(isOlder && !done && { older: true }) });
  }
  return renamed;
}

/** A backup for another recipient may still have the same key (format/key.ts). If so, its record decrypts. */
async function isGenuine(version: Version, recordKey: RecordKey | undefined): Promise<boolean> {
  return recordKey !== undefined && (await loadRecord(version, recordKey)) !== undefined;
}
