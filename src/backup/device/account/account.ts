/**
 * Reports an account's state as the nodes sign it, its announced changes, and its history. The command and
 * the web client use it: it uses no Node API.
 */

import {
  type ActiveWay,
  ALL_WAYS,
  countGuesses,
  type GuessCounts,
  PASSCODE,
  type Passkey,
  RECOVERY_CODE,
  type Registration,
  type SeenEvent,
  type Vault,
  type VaultClient,
  type WayIn,
} from '#client';
import { equalBytes, requireRecord, systemClock, unlessLost } from '#protocol/base';
import type { Deposit } from '../../format/header.ts';
import { wayName } from '../format.ts';
import type { Log } from '../ui.ts';
import type { HistoryEvent } from './events.ts';

/** The account's client, and what the entry says of its fleet. */
type AccountSession = Pick<Vault, 'client' | 'fleet'>;

type Announced = Pick<SeenEvent, 'generation' | 'digest'>;

export interface PendingChange extends Announced {
  /** The way in that it would replace or add. */
  readonly way: WayIn;
}

export interface AccountStatus extends GuessCounts {
  readonly registered: boolean;
  readonly generation: number;
  /** When the next guess at the passcode is allowed, after wrong ones. */
  readonly nextGuess?: { readonly secondsLeft: number; readonly allowedAt: string };
  readonly locked: boolean;
  /** Whether a recovery code opens the key too. */
  readonly recoveryCode: boolean;
  /** The names of the passkeys that open it. */
  readonly passkeys: readonly string[];
  readonly nodes: readonly {
    readonly node: string;
    readonly generation: number;
    readonly tried: number;
    readonly cleared: number;
    readonly voting: boolean;
  }[];
  /** Names of the nodes that did not answer. */
  readonly silent: readonly string[];
  /** What is announced, and not active yet. */
  readonly waiting: readonly PendingChange[];
  /** The newest first. */
  readonly history: readonly HistoryEvent[];
}

/** @param asked the passkeys of the account, which callers may need too @throws `no-quorum` */
export async function readAccountStatus(
  session: AccountSession,
  asked: Promise<readonly Passkey[]>,
): Promise<AccountStatus> {
  const { client } = session;
  const history = client.events(PASSCODE).then(({ events }) => events);
  const [passcode, events, recoveryCode, passkeys] = await Promise.all([
    readPasscodeStatus(session, history),
    history,
    client.status(RECOVERY_CODE).catch(unlessLost),
    asked,
  ]);
  return {
    ...passcode,
    recoveryCode: recoveryCode?.registration?.core.tombstone === false && !recoveryCode.lost,
    passkeys: passkeys.map(({ name }) => name),
    waiting: await pendingChanges(client, events),
    history: toAccountEvents(session, events, passkeys),
  };
}

/** @param events of the account, the newest first */
function toAccountEvents(
  { client, fleet }: AccountSession,
  events: readonly SeenEvent[],
  passkeys: readonly Passkey[],
): readonly HistoryEvent[] {
  const nodeOf = (id: string) => fleet.nodes.find((one) => one.id === id)?.name ?? id;
  return events.map(({ seen, ...event }) => {
    const known = ALL_WAYS.find((one) => client.slot(one) === event.slot);
    const way = known === undefined ? event.slot : wayName(known);
    const middle = (times: readonly number[]) => {
      // Nodes that do not know the time give 0, and have no say.
      const sorted = times.filter((ms) => ms !== 0).sort((a, b) => a - b);
      return sorted[Math.floor(sorted.length / 2)] ?? 0;
    };
    const [firstTimeMs, timeMs] = [
      middle(seen.map((one) => one.firstTimeMs)),
      middle(seen.map((one) => one.timeMs)),
    ];
    // Another passkey may have had this slot before.
    const passkey = passkeys.find(
      ({ registration }) => registration.slot === event.slot && registration.generation === event.generation,
    );
    return {
      ...event,
      firstTimeMs,
      timeMs,
      way,
      ...(passkey && { passkey: passkey.name }),
      nodes: seen.map(({ node }) => nodeOf(node)).sort(),
    };
  });
}

/** Reports whether a way in opens the backup key of this owner. It may open an earlier one of the account. */
export function opensKeyOf({ core }: Registration, ownerKey: Uint8Array): boolean {
  return equalBytes(core.ownerKey, ownerKey);
}

async function readPasscodeStatus(
  { client, fleet }: AccountSession,
  history: Promise<readonly SeenEvent[]>,
): Promise<Omit<AccountStatus, 'recoveryCode' | 'passkeys' | 'waiting' | 'history'>> {
  const status = requireRecord(await client.status(PASSCODE));
  const { reports, registration, locked } = status;
  const nodes = fleet.nodes.flatMap(({ id, name }) =>
    reports
      .filter(({ signer }) => signer === id)
      .map(({ generation, tried, cleared, voting }) => ({ node: name, generation, tried, cleared, voting })),
  );
  const silent = fleet.nodes
    .filter(({ id }) => !reports.some(({ signer }) => signer === id))
    .map(({ name }) => name);
  const generation = registration?.generation ?? 0;
  if (registration === undefined || registration.core.tombstone) {
    return { registered: false, generation, guessesLeft: 0, guessesUsed: 0, locked: false, nodes, silent };
  }
  const { lockAwaits, ...counts } = countGuesses(fleet, status, await history);
  const { guessesLeft: left, guessesUsed: used } = counts;
  const waitMs = left > 0 && (used > 0 || counts.guessesSkipped) ? await client.wait(PASSCODE) : 0;
  const allowedAt = new Date(systemClock() + waitMs).toISOString();
  const nextGuess = { secondsLeft: Math.ceil(waitMs / 1000), allowedAt };
  return {
    registered: true,
    generation,
    ...counts,
    ...(waitMs > 0 && { nextGuess }),
    locked,
    ...(lockAwaits && { lockAwaits }),
    nodes,
    silent,
  };
}

/**
 * Returns what is announced for this account, in all ways in.
 * @param events of the account
 * @throws `no-quorum`
 */
export async function pendingChanges(
  client: VaultClient,
  events: readonly SeenEvent[],
): Promise<readonly PendingChange[]> {
  const all: PendingChange[] = [];
  for (const way of ALL_WAYS) {
    const slot = client.slot(way);
    const own = events.filter((event) => event.slot === slot);
    if (!own.some(({ kind }) => kind === 'announced')) continue;
    const { registration } = await client.status(way);
    all.push(
      ...pendingAnnouncements(own, registration?.generation ?? 0).map((announced) => ({ way, ...announced })),
    );
  }
  return all;
}

/**
 * Returns the announcements above the active generation. It omits one only if so many nodes report it
 * cancelled that at least one of them is honest. One node's report is enough to object, because an objection
 * to something that nobody announced changes nothing.
 */
export function pendingAnnouncements(
  events: readonly SeenEvent[],
  generationInForce: number,
): readonly Announced[] {
  const cancelled = new Set(
    events.filter(({ kind, certain }) => kind === 'cancelled' && certain).map(({ digest }) => digest),
  );
  return events
    .filter(
      ({ kind, generation, digest }) =>
        kind === 'announced' && generation > generationInForce && !cancelled.has(digest),
    )
    .map(({ generation, digest }) => ({ generation, digest }));
}

/**
 * Warns of a recovery code and of passkeys from before a new backup key. They open the earlier backups, and
 * whoever has one still controls the account (docs/spec/protocol.md, "Accounts that change hands").
 */
export function warnOfEarlierKey([passcode, ...others]: readonly ActiveWay[], log: Log): void {
  if (passcode?.way.kind !== 'passcode') return;
  const earlier = others.filter(
    ({ registration }) => !opensKeyOf(registration, passcode.registration.core.ownerKey),
  );
  const has = (kind: WayIn['kind']) => earlier.some(({ way }) => way.kind === kind);
  const warn = (what: string, next: string) =>
    log(
      `warning: ${what} from before your new key: it opens only earlier backups, and whoever has it can change this account. ${next}`,
    );
  if (has('recovery-code')) warn('there is a recovery code', 'Replace it: holdfast recovery-code generate');
  if (has('passkey'))
    warn('there is a passkey', 'Remove it: holdfast passkey list, then holdfast passkey remove NAME');
}

/** Returns the part of a backup's header that says where its key is. */
export function depositAt({ client, entry }: Pick<Vault, 'client' | 'entry'>, recipient: string): Deposit {
  return { fleet: client.fleet, entry: entry.digest, slot: client.slot(PASSCODE), recipient };
}
