/** What a person does with their account in the vault: see its status, and protect a key. */

import { ownerOf, type Passkey, type Registration, type StartOverWithHandle } from '#client';
import type { Id } from '#protocol/base';
import { type AccountStatus, describeAccount, passkeysOf } from '../device/account/account.ts';
import { forgetObsoleteKeys } from '../device/rotation/pending-keys.ts';
import type { BackupKey } from '../format/key.ts';
import { pendingKeysOf } from './notes.ts';
import type { Session, Vault } from './session.ts';

/** The account, in the fleet that holds it. */
export interface Account {
  readonly vault: Vault;
  readonly status: AccountStatus;
  /** The account has a passcode, although `status` shows none: the nodes have lost its record. */
  readonly isRecordLost: boolean;
  /** That fleet takes no registrations any more. */
  readonly retiring: boolean;
  /** Older fleets that still keep the key: it must move, or an earlier move was interrupted. */
  readonly unmoved: readonly Id[];
  /** Seconds until what this browser announced is active, if something waits. */
  readonly waitSeconds?: number;
  /** Set if this browser has announced that the account starts over. */
  readonly startOver: StartOverWithHandle | undefined;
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
  if (active.status.registered || active.isRecordLost) return active;
  for (const { fleet } of active.vault.otherFleets.filter(({ state }) => state === 'retiring')) {
    const older = await inFleet(session, fleet.id);
    if (older.status.registered || older.isRecordLost) return { ...older, unmoved: [fleet.id] };
  }
  return active;
}

async function inFleet(session: Session, where: Id | 'active'): Promise<Account> {
  const vault = await session.vault(where);
  const waits = (await vault.account.resume()).flatMap(({ outcome }) =>
    outcome.kind === 'waiting' && !outcome.onHold ? outcome.secondsLeft : [],
  );
  await forgetObsoleteKeys(pendingKeysOf(session), vault);
  const overview = await vault.account.overview();
  const passkeys = passkeysOf(overview.methods);
  const retiring = vault.fleet.state !== 'active';
  const here = passkeys.find(({ origins }) => origins.includes(location.origin));
  return {
    vault,
    status: describeAccount(vault, overview),
    isRecordLost: overview.passcode.lost === true,
    // A fleet that does not answer must not close the page.
    startOver: await vault.pendingStartOver().catch(() => undefined),
    passkeys,
    registration: overview.passcode.registration,
    unmoved: overview.unmoved,
    retiring,
    ...(here && { relyingParty: here.relyingParty }),
    ...(waits.length > 0 && { waitSeconds: Math.max(...waits) }),
  };
}

/** @param about what an attacker knows of the person, such as the name: no good passcode */
export const setPasscode = (vault: Vault, key: BackupKey, passcode: string, about: string): Promise<void> =>
  vault.store(passcode, key.reveal(), { about: [about] });

/** Takes back a recovery code that the person chose not to write down. */
export async function removeRecoveryCode({ account, fleet: home }: Vault, key: BackupKey): Promise<void> {
  const code = (await account.methods()).find(
    ({ method, fleet }) => method.kind === 'recovery-code' && fleet === home.fleet.id,
  );
  if (code !== undefined) await account.remove(code, ownerOf(key));
}
