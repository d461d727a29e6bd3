/** The calls of a vault, for native apps. */
import { fail } from '#protocol/base';
import { ownerOf } from '#protocol/client';
import { parseResetOrder, type RecoveryMethodId } from '#protocol/registration';
import { secretOf } from '../../../vault/account.ts';
import { jsonAuthenticators } from '../../../vault/passkeys/json-authenticators.ts';
import type { Authenticators } from '../../../vault/passkeys/webauthn.ts';
import { abortable } from '../../../vault/transport/abort.ts';
import type { Vault } from '../../../vault/vault.ts';
import {
  boolean,
  bytes,
  callback,
  integer,
  key,
  list,
  type Method,
  map,
  methodsOf,
  nothing,
  nullable,
  optional,
  record,
  string,
} from './describe.ts';
import * as types from './vault-types.ts';

export type MethodNames<T> = { [N in keyof T]-?: T[N] extends CallableFunction ? N : never }[keyof T];

const method = methodsOf<{ readonly vault: Vault }>();

export const kindsOf = (all: readonly { readonly method: RecoveryMethodId }[]): RecoveryMethodId['kind'][] =>
  all.map(({ method }) => method.kind);

type AskPasskey = (options: string) => Promise<string | null>;

export function authenticatorsOf(get: AskPasskey, create?: AskPasskey): Authenticators {
  const inJson =
    (ask: AskPasskey | undefined) =>
    async (options: object): Promise<unknown> => {
      const text = await ask?.(JSON.stringify(options));
      try {
        return JSON.parse(text ?? 'null');
      } catch {
        // The parser's message would quote the text, which has the passkey's secret value.
        return fail('passkey-unsuitable', 'the callback for a passkey must return JSON');
      }
    };
  return jsonAuthenticators({ create: inJson(create), get: inJson(get) });
}

const askPasskey = callback(string, nullable(string));
const getPasskey = [
  askPasskey,
  "Takes WebAuthn's request options as JSON, and gives the response as JSON.",
] as const;
export const newPasskey = {
  name: [string, "The person's name for the passkey. Nodes can read it."],
  relyingParty: record('RelyingParty', 'Your domain, and a name to show.', { id: string, name: string }),
  user: record('PasskeyUser', 'The names of the account and the person.', {
    name: string,
    displayName: string,
  }),
  origins: [optional(list(string)), "Who may use it. By default this app, and the profile's origins."],
} as const;
export const passkeyCallbacks = {
  createPasskey: [askPasskey, "Takes WebAuthn's creation options as JSON, and gives the response as JSON."],
  getPasskey,
} as const;
export const passkeyToUse = {
  relyingParty: [optional(string), 'The domain. By default that of the first passkey.'],
  getPasskey,
} as const;
export const about = [
  optional(list(string)),
  'What an attacker knows of the person, such as the name.',
] as const;
const onRestored = [
  optional(callback(types.fromSnapshot, nothing)),
  'Called first if the passcode is from before the fleet was restored. It must not call this vault.',
] as const;
const contactRules = {
  needed: [optional(integer), 'How many contacts must help.'],
  waitSeconds: [optional(integer), 'How long the owner can cancel a recovery.'],
} as const;
const resetHandle = [
  optional(string),
  'From `startOver`, on any device. By default the one that this device has saved.',
] as const;
export const resetOrder = [optional(string), "The tenant's signed order to reset the account."] as const;

export const vaultMethods: Record<MethodNames<Vault>, Method<{ readonly vault: Vault }>> = {
  status: method({
    doc: 'Asks whether a key is stored under a passcode. It uses no guess.',
    result: types.vaultStatus,
    async run({ vault }, args) {
      const status = await vault.status(args);
      return { ...status, passcode: status };
    },
  }),
  store: method({
    doc: 'Stores a key under a passcode, or changes the passcode of that key. If it throws, call it again.',
    params: {
      passcode: [string, 'At least 6 digits, or 8 characters.'],
      key,
      about,
      replaceUnknownKey: [optional(boolean), 'Overwrites a passcode whose record the nodes have lost.'],
      resetOrder,
      policy: optional(record('PasscodePolicy', 'The limits of one passcode.', types.policyMembers)),
    },
    result: nothing,
    run: ({ vault }, { passcode, key, replaceUnknownKey, resetOrder, ...options }) =>
      vault.store(passcode, key, {
        ...options,
        replace: replaceUnknownKey ?? false,
        ...(resetOrder !== undefined && {
          resetOrder: parseResetOrder(resetOrder),
          owner: ownerOf(secretOf(key)),
        }),
      }),
  }),
  startOver: method({
    doc: 'Announces that the account starts over with a new key. It deletes nothing yet.',
    result: types.startOver,
    run: ({ vault }, args) => vault.startOver(args),
  }),
  pendingStartOver: method({
    doc: "Asks whether this device's `startOver` is still announced.",
    params: { handle: resetHandle },
    result: nullable(types.startOver),
    run: async ({ vault }, args) => (await vault.pendingStartOver(args)) ?? null,
  }),
  finishStartOver: method({
    doc: 'Deletes the old key, and stores this one. Have the person confirm first. If it throws, repeat it.',
    params: { passcode: string, key, about, handle: resetHandle },
    result: nothing,
    run: ({ vault }, { passcode, key, ...options }) => vault.finishStartOver(passcode, key, options),
  }),
  prepare: method({
    doc: 'Prepares `recover` while the person types, so that it needs one request less.',
    params: { onRestored },
    result: nothing,
    run: ({ vault }, args) => vault.prepare(args),
  }),
  recover: method({
    doc: 'Makes one guess at the passcode. Ten wrong ones in a row lock it for good.',
    params: {
      passcode: string,
      confirmLater: [optional(boolean), 'Returns the key before the nodes know of the success.'],
      onRestored,
    },
    result: types.recovered,
    run: ({ vault }, { passcode, ...options }) => vault.recover(passcode, options),
  }),
  flush: method({
    doc: 'Waits for the confirmation of a recovery with `confirmLater`. False if too few nodes took it.',
    result: boolean,
    run: ({ vault }, { signal }) => abortable(() => vault.flush(), signal),
  }),
  checkPasscode: method({
    doc: 'Checks a passcode for a reminder. It uses no guess.',
    params: { passcode: string, key },
    result: boolean,
    run: ({ vault }, { passcode, key, signal }) => vault.checkPasscode(passcode, key, { signal }),
  }),
  checkKey: method({
    doc: "Asks whether a key is still the account's. It uses no guess.",
    params: { key },
    result: types.keyState,
    run: ({ vault }, { key, signal }) => vault.checkKey(key, { signal }),
  }),
  addRecoveryCode: method({
    doc: 'Stores the key under a new recovery code, which replaces an earlier one, and returns the code.',
    params: {
      key,
      show: [optional(callback(string, nothing)), 'Shows the code. It takes effect after this has returned.'],
    },
    result: string,
    run: ({ vault }, { key, ...options }) => vault.addRecoveryCode(key, options),
  }),
  recoverWithCode: method({
    doc: 'Recovers the key with the recovery code, also when the passcode is locked.',
    params: { code: string },
    result: types.recovered,
    run: ({ vault }, { code, signal }) => vault.recoverWithCode(code, { signal }),
  }),
  addPasskey: method({
    doc: 'Makes a passkey, and stores the key under it.',
    params: {
      key,
      ...newPasskey,
      evenAsOnlyMethod: [optional(boolean), 'Adds it even if no passcode or recovery code opens the key.'],
      ...passkeyCallbacks,
    },
    result: nothing,
    run: ({ vault }, { key, createPasskey, getPasskey, evenAsOnlyMethod = false, ...options }) =>
      vault.addPasskey(key, {
        ...options,
        evenAsOnlyMethod,
        authenticators: authenticatorsOf(getPasskey, createPasskey),
      }),
  }),
  recoverWithPasskey: method({
    doc: 'Recovers the key with a passkey. It uses no guess.',
    params: passkeyToUse,
    result: types.recoveredByPasskey,
    run: ({ vault }, { getPasskey, ...options }) =>
      vault.recoverWithPasskey({ ...options, authenticators: authenticatorsOf(getPasskey) }),
  }),
  contacts: method({
    doc: 'Lists the recovery contacts.',
    params: { key },
    result: types.contacts,
    run: async ({ vault }, { key, signal }) => ({
      ofEarlierKey: false,
      ...(await vault.contacts(key, { signal })),
    }),
  }),
  addContact: method({
    doc: 'Names a recovery contact. A contact of the same name loses the earlier code.',
    params: {
      key,
      name: string,
      ...contactRules,
      show: [callback(string, nothing), 'Hands the code to the contact.'],
    },
    result: nothing,
    run: ({ vault }, { key, name, ...options }) => vault.addContact(key, name, options),
  }),
  removeContact: method({
    doc: 'Removes a contact. False if no contact has this name.',
    params: { key, name: string, ...contactRules },
    result: boolean,
    async run({ vault }, { key, name, ...options }) {
      let isKnown = true;
      const onUnknown = (): void => {
        isKnown = false;
      };
      await vault.removeContact(key, name, { ...options, onUnknown });
      return isKnown;
    },
  }),
  recoverWithContacts: method({
    doc: 'Asks for the key with the codes of contacts. Call it again after the waiting time.',
    params: { codes: list(string) },
    result: types.recoveredByContacts,
    run: ({ vault }, { codes, signal }) => vault.recoverWithContacts(codes, { signal }),
  }),
  secrets: method({
    doc: "Reads the app's own secrets.",
    params: { key },
    result: map(bytes),
    run: ({ vault }, { key, signal }) => vault.secrets(key, { signal }),
  }),
  setSecret: method({
    doc: 'Keeps a secret of the app under the key. A vault has at most 16, with 4,096 bytes in all.',
    params: {
      key,
      name: string,
      value: [nullable(bytes), 'Without a value, the secret is removed.'],
      replace: [optional(boolean), 'Allows to overwrite another value.'],
    },
    result: nothing,
    run: ({ vault }, { key, name, value, ...options }) => vault.setSecret(key, name, value, options),
  }),
  rotate: method({
    doc: "Replaces the key after a device was lost. End that device's login first. If it throws, repeat it.",
    params: {
      oldKey: key,
      newPasscode: [string, 'One that the account has never had.'],
      newKey: [optional(key), 'For an app that saves the key first. A repeated call then needs no guess.'],
      oldPasscode: [optional(string), 'If the person has typed it. It is then refused in every spelling.'],
      about,
      earlierKeys: [optional(list(key)), 'Further keys to keep.'],
      deleteUnopened: [optional(boolean), 'The person agrees to lose what belongs to an unknown key.'],
      dropOldestKeys: [optional(boolean), 'The person agrees to lose the keys beyond the latest 150.'],
    },
    result: types.rotated,
    run: ({ vault }, { oldKey, newPasscode, ...options }) => vault.rotate(oldKey, newPasscode, options),
  }),
  earlierKeys: method({
    doc: 'Reads the keys that `rotate` has replaced, the newest first.',
    params: { key },
    result: list(key),
    run: ({ vault }, { key, signal }) => vault.earlierKeys(key, { signal }),
  }),
  residualAccess: method({
    doc: 'Lists what belongs to another key. While there is any, that key controls the account too.',
    params: { key },
    result: types.accountItems,
    run: ({ vault }, { key, signal }) => vault.residualAccess(key, { signal }),
  }),
  move: method({
    doc: 'Moves the whole account out of retiring fleets. If it throws, call it again.',
    params: {
      key,
      endSuperseded: [
        optional(boolean),
        'The person agrees to end what an earlier call listed in `superseded`.',
      ],
    },
    result: types.moved,
    run: ({ vault }, { key, ...options }) => vault.move(key, options),
  }),
  announced: method({
    doc: 'Lists what the owner can still cancel: recoveries by contacts, and changes without the key.',
    result: list(types.methodKind),
    run: async ({ vault }, args) => kindsOf(await vault.announced(args)),
  }),
  cancel: method({
    doc: 'Objects to all that is announced, and counts it. `announced` then lists what could not be stopped.',
    params: { key },
    result: integer,
    run: ({ vault }, { key, signal }) => vault.cancel(key, { signal }),
  }),
  delete: method({
    doc: 'Deletes the key with all its recovery methods and secrets. If it throws, call it again.',
    params: { key },
    result: nothing,
    run: ({ vault }, { key, signal }) => vault.delete(key, { signal }),
  }),
};
