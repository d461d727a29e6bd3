/** What a person does with their account in the vault: see its status, and protect a key. */

import {
  ALL_WAYS,
  DEFAULT_POLICY,
  type Deposited,
  PASSCODE,
  type Passkey,
  type Registration,
  type VaultClient,
} from '#client';
import type { Id } from '#protocol/base';
import { type AccountStatus, opensKeyOf, readAccountStatus } from '../device/account/account.ts';
import { depositRecoveryCode } from '../device/account/deposit.ts';
import { isTolerable } from '../device/fleet/candidate-fleets.ts';
import type { BackupKey } from '../format/key.ts';
import { UserError } from './components/task.tsx';
import type { Session, Vault } from './session.ts';
import { texts } from './texts.ts';

/** The account, in the fleet that holds it. */
export interface Account {
  readonly vault: Vault;
  readonly status: AccountStatus;
  /** That fleet takes no registrations any more. */
  readonly retiring: boolean;
  /** Older fleets that still keep the key: it must move, or an earlier move was interrupted. */
  readonly unmoved: readonly Id[];
  /** Seconds until what this browser announced is active, if something waits. */
  readonly waitSeconds?: number;
  readonly passkeys: readonly Passkey[];
  /** The domain whose passkeys this page may ask for; undefined if there are none for this page. */
  readonly relyingParty?: string;
  /** Of the passcode: active, or locked. */
  readonly registration: Registration | undefined;
}

/**
 * Looks in the fleets that take registrations, and then in the older ones where the key may still be.
 * @throws `no-quorum`, `untrusted-bundle`
 */
export async function readAccount(session: Session): Promise<Account> {
  const active = await inFleet(session, 'active');
  const others = active.vault.entry.fleets
    .filter(({ state }) => state === 'retiring')
    .map(({ fleet }) => fleet.id);
  const { registration } = active;
  if (active.status.registered && registration !== undefined)
    return { ...active, unmoved: await fleetsWithKey(session, others, registration.core.ownerKey) };
  for (const id of others) {
    const older = await inFleet(session, id);
    if (older.status.registered) return { ...older, unmoved: [id] };
  }
  return { ...active, unmoved: [] };
}

async function inFleet(session: Session, where: Id | 'active'): Promise<Omit<Account, 'unmoved'>> {
  const vault = await session.vault(where);
  const { client } = vault;
  const wasUnfinished = await client.hasUnfinished(PASSCODE);
  const waitSeconds = await resumePending(client);
  // This page has said that the change goes on, so the vault need not warn of it at the next guess.
  if (wasUnfinished) await vault.status();
  const asked = client.passkeys();
  const [status, passkeys, { registration }] = await Promise.all([
    readAccountStatus(vault, asked),
    asked,
    client.status(PASSCODE),
  ]);
  const retiring = vault.fleet.state !== 'active';
  const here = passkeys.find(({ origins }) => origins.includes(location.origin));
  return {
    vault,
    status,
    passkeys,
    registration,
    retiring,
    ...(here && { relyingParty: here.relyingParty }),
    ...(waitSeconds !== undefined && { waitSeconds }),
  };
}

/** A fleet that does not answer may be gone, and keeps nobody from their account. */
async function fleetsWithKey(
  session: Session,
  fleets: readonly Id[],
  ownerKey: Uint8Array,
): Promise<readonly Id[]> {
  const held = await Promise.all(
    fleets.map(async (id) => {
      try {
        const { client } = await session.vault(id);
        return (await client.activeWays()).some((one) => opensKeyOf(one.registration, ownerKey));
      } catch (error) {
        if (isTolerable(error)) return false;
        throw error;
      }
    }),
  );
  return fleets.filter((_, i) => held[i]);
}

/** @param about what an attacker knows of the person, such as the name: no good passcode */
export const setPasscode = (vault: Vault, key: BackupKey, passcode: string, about: string): Promise<void> =>
  vault.store(passcode, key.reveal(), { about: [about] });

/**
 * Puts the key under a recovery code. Changes wait as long as those of the passcode. Unlike the SDK's
 * `addRecoveryCode`, it takes a code that the person may have written down already.
 * @throws UserError unless the fleet has accepted it
 */
export async function setRecoveryCode({ client }: Vault, key: BackupKey, code: string): Promise<void> {
  const policy = (await client.status(PASSCODE)).registration?.core.policy ?? DEFAULT_POLICY;
  await depositRecoveryCode(client, key, code, policy, expectDeposited);
}

/**
 * @param note of the deposit; none for a deletion or a passkey
 * @throws UserError unless the fleet has accepted it
 */
export function expectDeposited(done: Deposited, note?: string): void {
  switch (done.kind) {
    case 'deposited':
      // The client first finishes what another tab began. If that deposits another backup key, backups made
      // with this one would be lost.
      if (done.note !== note) throw new UserError(texts.failed.earlier);
      return;
    case 'waiting':
      throw new UserError(texts.failed.waiting(done.secondsLeft));
    case 'superseded':
      throw new UserError(texts.failed.superseded);
    case 'refused':
      throw new UserError(texts.failed.refused, done);
    case 'unfinished':
      throw new UserError(texts.failed.unfinished, done);
  }
}

/**
 * Resumes what this browser left unfinished: a success that too few nodes know, a deposit, an announcement.
 * What cannot be finished now stays saved, and hinders nothing else.
 * @returns the seconds until what was announced here is active; undefined if nothing waits
 */
async function resumePending(client: VaultClient): Promise<number | undefined> {
  let longest: number | undefined;
  // The passcode last. A new one has another owner, and then the others would have to wait again.
  for (const way of ALL_WAYS.toReversed()) {
    try {
      await client.push(way);
      const done = await client.finish(way);
      if (done?.kind === 'waiting') longest = Math.max(longest ?? 0, done.secondsLeft);
    } catch (error) {
      if (!isTolerable(error)) throw error;
    }
  }
  return longest;
}
