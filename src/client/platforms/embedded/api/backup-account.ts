/** The calls of a `BackupAccount`, for native apps. Each kind of recovery method has a call of its own. */
import { printedKeyOf } from '../../../account/actions/typed-key.ts';
import type { AdvancedActions } from '../../../account/advanced-actions.ts';
import type { BackupAccount } from '../../../account/backup-account.ts';
import type { HostedAccount, Passkeys } from '../hosted-account.ts';
import { parseOptionalOrder, resetOrder } from './advanced-actions.ts';
import { accept, accountState, actionResult, preparedBackup } from './backup-account-types.ts';
import {
  boolean,
  key,
  list,
  type Method,
  type MethodNames,
  methodsOf,
  nullable,
  type ObjectOf,
  optional,
  string,
} from './describe.ts';
import { authenticatorsOf, newPasskey, passkeyCallbacks, passkeyToUse } from './passkeys.ts';

interface Target {
  readonly hosted: HostedAccount;
}

const method = methodsOf<Target>();

const passcode = [string, 'At least 6 digits, or 8 characters.'] as const;
const recoveryCode = [string, 'From `newRecoveryCode`, once the person has saved it.'] as const;
const secondMethod = [
  optional(string),
  'From `newRecoveryCode`, once the person has saved it. You should always pass one.',
] as const;
const printedKey = [string, 'From `newPrintedKey`, as the person has typed it back.'] as const;
const ownKey = [optional(key), 'A key that your app already has, instead of a new one.'] as const;
const passkey = { ...newPasskey, ...passkeyCallbacks } as const;

function passkeysOf(
  { relyingParty, user, origins, ...ask }: ObjectOf<typeof passkey>,
  signal: AbortSignal,
): Passkeys {
  const authenticators = authenticatorsOf(signal, ask.getPasskey, ask.createPasskey);
  return { relyingParty, user, ...(origins && { origins }), authenticators };
}

/**
 * The methods that have no direct counterpart in this table. The host observes the state instead of `subscribe`,
 * `addMethod` is split into `addRecoveryCode` and `addPasskey`, and native apps get no `vault`.
 */
type Elsewhere = 'subscribe' | 'vault' | 'addMethod' | keyof AdvancedActions;

export const backupAccountMethods: Record<Exclude<MethodNames<BackupAccount>, Elsewhere>, Method<Target>> &
  Record<string, Method<Target>> = {
  refresh: method({
    doc: 'Asks the fleet now. Call it when a settings screen opens, and after a push message.',
    result: accountState,
    run: ({ hosted }, args) => hosted.account.refresh(args),
  }),
  refreshIfDue: method({
    doc: 'Asks the fleet only if the last answer is too old, or the last try failed.',
    result: accountState,
    run: ({ hosted }, args) => hosted.account.refreshIfDue(args),
  }),
  prepareBackup: method({
    doc: 'Refreshes if that is due, and gives the key for a new backup. Offline it goes by the last answer.',
    result: preparedBackup,
    async run({ hosted }, args) {
      const { key, urgentAlerts } = await hosted.account.prepareBackup(args);
      return { urgentAlerts, ...(key !== undefined && { key }) };
    },
  }),
  keysForRestore: method({
    doc: 'Lists the keys of this device, the current one first. It throws if the key store cannot be read.',
    result: list(key),
    run: ({ hosted }) => hosted.account.keysForRestore(),
  }),
  exportKey: method({
    doc: 'Gives the current key, to print. It opens the backups without the fleet, so it calls `verifyPerson`.',
    result: nullable(key),
    run: async ({ hosted }) => (await hosted.account.exportKey()) ?? null,
  }),
  exportPrintedKey: method({
    doc: 'Gives the current key as two lines that detect typing errors. It calls `verifyPerson`.',
    result: nullable(string),
    async run({ hosted }) {
      const key = await hosted.account.exportKey();
      return key === undefined ? null : printedKeyOf(key);
    },
  }),
  newPrintedKey: method({
    doc: 'Makes a key to show, for an account without a fleet. Nothing uses it until you pass it to an action.',
    result: string,
    run: ({ hosted }) => hosted.account.newPrintedKey(),
  }),
  turnOnWithPrintedKey: method({
    doc: 'Turns backups on without a fleet.',
    params: { printedKey },
    result: actionResult,
    run: ({ hosted }, { printedKey, signal }) => hosted.account.turnOn({ printedKey }, { signal }),
  }),
  finishResetWithPrintedKey: method({
    doc: 'Starts over with a new printed key. The old backups stay. It asks to confirm.',
    params: { printedKey, accept },
    result: actionResult,
    run: ({ hosted }, { printedKey, ...options }) => hosted.account.finishReset({ printedKey }, options),
  }),
  reportLostDeviceWithPrintedKey: method({
    doc: "Replaces the key while the state's `source` is the storage. End the lost device's login first.",
    params: { printedKey, accept },
    result: actionResult,
    run: ({ hosted }, { printedKey, ...options }) => hosted.account.reportLostDevice({ printedKey }, options),
  }),
  newRecoveryCode: method({
    doc: 'Makes a recovery code to show. It opens nothing until you pass it to an action.',
    result: string,
    run: ({ hosted }) => hosted.account.newRecoveryCode(),
  }),
  turnOn: method({
    doc: 'Turns backups on with a new key, which this passcode and this code open.',
    params: { passcode, recoveryCode: secondMethod, key: ownKey },
    result: actionResult,
    run: ({ hosted }, { signal, key, ...given }) => hosted.account.turnOn(given, { key, signal }),
  }),
  turnOnWithRecoveryCode: method({
    doc: 'Turns backups on with only a recovery code, and no passcode to remember.',
    params: { recoveryCode },
    result: actionResult,
    run: ({ hosted }, { signal, ...given }) => hosted.account.turnOn(given, { signal }),
  }),
  turnOnWithPasskey: method({
    doc: 'Turns backups on with only a new passkey, and no passcode to remember.',
    params: passkey,
    result: actionResult,
    run: ({ hosted }, { signal, ...given }) =>
      hosted.withPasskeys(passkeysOf(given, signal), signal, (account) =>
        account.turnOn({ passkeyName: given.name }, { signal }),
      ),
  }),
  unlock: method({
    doc: 'Gets the key onto this device, and cancels all pending changes. It uses one guess.',
    params: { passcode: string },
    result: actionResult,
    run: ({ hosted }, { signal, ...given }) => hosted.account.unlock(given, { signal }),
  }),
  unlockWithRecoveryCode: method({
    doc: 'Unlocks with the recovery code, also when the passcode is locked.',
    params: { recoveryCode: string },
    result: actionResult,
    run: ({ hosted }, { signal, ...given }) => hosted.account.unlock(given, { signal }),
  }),
  unlockWithPasskey: method({
    doc: 'Unlocks with a passkey.',
    params: passkeyToUse,
    result: actionResult,
    run({ hosted }, { relyingParty: id, getPasskey, signal }) {
      // An unlock reads only these fields of the passkey options.
      const passkeys = {
        authenticators: authenticatorsOf(signal, getPasskey),
        ...(id && { relyingParty: { id } }),
      };
      return hosted.withPasskeys(passkeys as Passkeys, signal, (account) =>
        account.unlock({ passkey: true }, { signal }),
      );
    },
  }),
  unlockWithKey: method({
    doc: 'Unlocks with the key itself: typed, scanned, or saved by an earlier version of your app.',
    params: { text: [string, 'The printed key, or 64 hex digits. Spaces and dashes do not matter.'] },
    result: actionResult,
    run: ({ hosted }, { text, signal }) => hosted.account.unlock({ key: text }, { signal }),
  }),
  unlockWithContacts: method({
    doc: 'Unlocks with the codes of recovery contacts. The first call begins a waiting time.',
    params: { codes: list(string) },
    result: actionResult,
    run: ({ hosted }, { codes, signal }) => hosted.account.unlock({ contactCodes: codes }, { signal }),
  }),
  checkPasscode: method({
    doc: 'Checks that the person still knows the passcode, as the alert `passcode-reminder` asks. It uses no guess.',
    params: { passcode: string },
    result: actionResult,
    run: ({ hosted }, args) => hosted.account.checkPasscode(args.passcode, args),
  }),
  changePasscode: method({
    doc: 'Sets a new passcode, also in place of a forgotten or locked one, or in an account that has none.',
    params: { passcode, accept },
    result: actionResult,
    run: ({ hosted }, args) => hosted.account.changePasscode(args.passcode, args),
  }),
  addRecoveryCode: method({
    doc: 'Adds a recovery code. It asks to confirm if that replaces another.',
    params: { recoveryCode, accept },
    result: actionResult,
    run: ({ hosted }, { recoveryCode, ...options }) => hosted.account.addMethod({ recoveryCode }, options),
  }),
  addPasskey: method({
    doc: 'Makes a passkey, and adds it as a recovery method.',
    params: passkey,
    result: actionResult,
    run: ({ hosted }, { signal, ...given }) =>
      hosted.withPasskeys(passkeysOf(given, signal), signal, (account) =>
        account.addMethod({ passkeyName: given.name }, { signal }),
      ),
  }),
  removeMethod: method({
    doc: 'Removes a recovery code, a passkey or the contacts. It refuses the passcode, and the last method.',
    params: { id: [string, "Of one of the state's `methods`."] },
    result: actionResult,
    run: ({ hosted }, args) => hosted.account.removeMethod(args.id, args),
  }),
  cancelPendingChanges: method({
    doc: 'Cancels every reset, deletion, replacement and recovery that was requested without the key.',
    result: actionResult,
    run: ({ hosted }, args) => hosted.account.cancelPendingChanges(args),
  }),
  requestReset: method({
    doc: 'Requests a reset. It deletes nothing, and any device with the key can cancel it during the waiting time.',
    params: { handle: [optional(string), "Of another device's request, to continue that one here."] },
    result: actionResult,
    run: ({ hosted }, args) => hosted.account.requestReset(args),
  }),
  finishReset: method({
    doc: 'Deletes the old key after the waiting time, and turns backups on with a new one. It asks to confirm.',
    params: {
      passcode,
      accept,
      recoveryCode: secondMethod,
      resetOrder,
      replaceLostRecord: [
        optional(boolean),
        'Replaces a passcode whose record the nodes have lost, without `requestReset`.',
      ],
      key: ownKey,
    },
    result: actionResult,
    run({ hosted }, { accept, resetOrder, replaceLostRecord, key, signal, ...given }) {
      const options = { accept, resetOrder: parseOptionalOrder(resetOrder), replaceLostRecord, key, signal };
      return hosted.account.finishReset(given, options);
    },
  }),
  finishResetWithRecoveryCode: method({
    doc: 'Finishes a reset with only a recovery code for the new key.',
    params: { recoveryCode, accept, resetOrder },
    result: actionResult,
    run: ({ hosted }, { recoveryCode, resetOrder, ...options }) =>
      hosted.account.finishReset(
        { recoveryCode },
        { ...options, resetOrder: parseOptionalOrder(resetOrder) },
      ),
  }),
  finishResetWithPasskey: method({
    doc: 'Finishes a reset with only a new passkey for the new key.',
    params: { ...newPasskey, accept, ...passkeyCallbacks },
    result: actionResult,
    run: ({ hosted }, { signal, accept, ...given }) =>
      hosted.withPasskeys(passkeysOf(given, signal), signal, (account) =>
        account.finishReset({ passkeyName: given.name }, { accept, signal }),
      ),
  }),
  reportLostDevice: method({
    doc: "Replaces the key, and ends all other recovery methods. End the lost device's login first.",
    params: {
      newPasscode: [string, 'One that the account has never had.'],
      accept,
      recoveryCode: secondMethod,
    },
    result: actionResult,
    run: ({ hosted }, args) => hosted.account.reportLostDevice(args.newPasscode, args),
  }),
  finishRotation: method({
    doc: 'Resolves the alert of an unfinished rotation.',
    params: { passcode: [string, 'The one that was chosen for the rotation.'], accept },
    result: actionResult,
    run: ({ hosted }, args) => hosted.account.finishRotation(args.passcode, args),
  }),
  turnOff: method({
    doc: 'Turns backups off on all devices: it deletes the key from the fleet. It asks to confirm.',
    params: { accept },
    result: actionResult,
    run: ({ hosted }, args) => hosted.account.turnOff(args),
  }),
  dismiss: method({
    doc: 'Hides an alert whose `actions` allow it.',
    params: { id: [string, "Of one of the state's `alerts`."] },
    result: actionResult,
    run: ({ hosted }, args) => hosted.account.dismiss(args.id, args),
  }),
  signOut: method({
    doc: "Removes this person's keys from the device. Call it before you end their login, and then close this object.",
    params: { accept },
    result: actionResult,
    run: ({ hosted }, args) => hosted.account.signOut(args),
  }),
};
