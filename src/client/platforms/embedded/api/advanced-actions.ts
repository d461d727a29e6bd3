import { medianTimeMs } from '#protocol/client';
import { parseResetOrder, type ResetOrder } from '#protocol/registration';
import type { Overview } from '../../../vault/reading/overview.ts';
import type { HostedAccount } from '../hosted-account.ts';
import { accept, accountItems, actionResult, methodKind } from './backup-account-types.ts';
import {
  boolean,
  bytes,
  enumOf,
  integer,
  list,
  map,
  methodsOf,
  optional,
  record,
  string,
  type ValueOf,
} from './describe.ts';

const method = methodsOf<{ readonly hosted: HostedAccount }>();

export const resetOrder = [
  optional(string),
  "The text of your staff's signed order, which names this device's `resetClaim`. Nobody can cancel it.",
] as const;

/** Parses the order that an app has passed, if it has passed one. */
export function parseOptionalOrder(text: string | undefined): ResetOrder | undefined {
  return text === undefined ? undefined : parseResetOrder(text);
}

// These results wrap an `ActionResult`, because a new field in its case `done` would break Swift's patterns.
const secretsResult = record('SecretsResult', 'The result of `BackupAccount.secrets`.', {
  result: actionResult,
  secrets: [optional(map(bytes)), 'By their names. Set exactly if the result is `done`.'],
});

const contacts = record('Contacts', 'The recovery contacts.', {
  names: list(string),
  needed: [integer, 'How many must help.'],
  waitSeconds: [integer, 'How long the owner can cancel a recovery.'],
  ofEarlierKey: [boolean, 'There are contacts who open an earlier key.'],
});

const contactsResult = record('ContactsResult', 'The result of `BackupAccount.contacts`.', {
  result: actionResult,
  contacts: [optional(contacts), 'Set exactly if the result is `done`.'],
});

const moved = record('Moved', 'What a move has done.', {
  fleet: [string, 'The fleet that has the account now.'],
  moved: accountItems,
  ended: [accountItems, 'What was deleted because of `endSuperseded`.'],
  left: [accountItems, 'What stays in a retiring fleet, and ends with it.'],
  superseded: [accountItems, 'What of that a newer fleet has removed. Ask whether to end it.'],
});

const moveResult = record('MoveResult', 'The result of `BackupAccount.move`.', {
  result: actionResult,
  moved: [optional(moved), 'Set exactly if the result is `done`.'],
});

const accountEvent = record('AccountEvent', 'Something that happened to the account.', {
  kind: [string, 'Such as `guess`, `success`, `replaced` or `locked`.'],
  method: optional(methodKind),
  count: integer,
  timeMs: [integer, 'When it happened last, in milliseconds since 1970. It is 0 if no node knows.'],
  certain: [boolean, 'More nodes report it than may lie.'],
});

function describeEvent({
  kind,
  method,
  count,
  certain,
  seen,
}: Overview['events'][number]): ValueOf<typeof accountEvent> {
  const event = { kind, count, certain, timeMs: medianTimeMs(seen.map(({ timeMs }) => timeMs)) };
  return method === undefined ? event : { ...event, method: method.kind };
}

const overview = record('AccountOverview', 'The details of an account that its state leaves out.', {
  accountId: [string, 'Names the account in all fleets.'],
  safetyNumber: [list(string), 'People who see the same digits use the same fleet keys.'],
  events: [list(accountEvent), 'The newest first.'],
  unmoved: [list(string), 'Retiring fleets that still have something of the key.'],
  unreached: [list(string), 'Retiring fleets that did not answer.'],
});

const resumed = record('Resumed', 'What became of a change.', {
  kind: methodKind,
  outcome: enumOf('ChangeOutcome', 'Only a change that is `deposited` is active.', [
    'deposited',
    'superseded',
    'waiting',
    'refused',
    'unfinished',
    'failed',
  ]),
});

const secretName = [string, 'At most 32 bytes.'] as const;
const contactRules = {
  needed: [optional(integer), 'How many contacts must help from now on. At first one.'],
  waitSeconds: [optional(integer), 'How long the owner can cancel a recovery from now on.'],
} as const;

export const advancedMethods = {
  secrets: method({
    doc: "Reads your app's own secrets, which follow the key through rotations and moves.",
    result: secretsResult,
    async run({ hosted }, args) {
      const result = await hosted.account.secrets(args);
      if (result.kind !== 'done' || result.secrets === undefined) return { result };
      return { result, secrets: result.secrets };
    },
  }),
  setSecret: method({
    doc: 'Keeps a secret of your app under the key. It asks to confirm if the name has another value.',
    params: {
      name: secretName,
      value: [bytes, 'An account has at most 16 secrets, with 4,096 bytes in all.'],
      accept,
    },
    result: actionResult,
    run: ({ hosted }, { name, value, ...options }) => hosted.account.setSecret(name, value, options),
  }),
  removeSecret: method({
    doc: 'Removes a secret. It asks to confirm, unless the secret is gone already.',
    params: { name: secretName, accept },
    result: actionResult,
    run: ({ hosted }, { name, ...options }) => hosted.account.setSecret(name, null, options),
  }),
  contacts: method({
    doc: 'Lists the recovery contacts.',
    result: contactsResult,
    async run({ hosted }, args) {
      const result = await hosted.account.contacts(args);
      if (result.kind !== 'done' || result.contacts === undefined) return { result };
      return { result, contacts: { ofEarlierKey: false, ...result.contacts } };
    },
  }),
  addContact: method({
    doc: 'Adds a recovery contact. It calls `verifyPerson`, and asks to confirm if a contact has this name.',
    params: {
      name: [string, 'What the person calls the contact, in at most 64 bytes.'],
      code: [string, 'From `newRecoveryCode`, once the contact has saved it.'],
      ...contactRules,
      accept,
    },
    result: actionResult,
    run: ({ hosted }, { name, ...options }) => hosted.account.addContact(name, options),
  }),
  removeContact: method({
    doc: 'Removes a recovery contact. It asks to confirm, calls `verifyPerson`, and refuses the last method.',
    params: { name: [string, 'As `contacts` lists it.'], ...contactRules, accept },
    result: actionResult,
    run: ({ hosted }, { name, ...options }) => hosted.account.removeContact(name, options),
  }),
  resetClaim: method({
    doc: 'Gives the claim that your staff name in a reset order for this device. It sends no request.',
    result: string,
    run: ({ hosted }) => hosted.account.resetClaim(),
  }),
  requestDeletion: method({
    doc: 'Deletes the account without its key. It asks to confirm. Call it again after the waiting time.',
    params: { accept, resetOrder },
    result: actionResult,
    run: ({ hosted }, { resetOrder, ...options }) =>
      hosted.account.requestDeletion({ ...options, resetOrder: parseOptionalOrder(resetOrder) }),
  }),
  overview: method({
    doc: "Refreshes the state, and gives the fleet's safety number and the account's events. It throws if the fleet fails.",
    result: overview,
    async run({ hosted }, args) {
      const { safetyNumber, events, unmoved, unreached } = await hosted.account.overview(args);
      const { account } = await hosted.account.vault(args);
      return { accountId: account.id, safetyNumber, events: events.map(describeEvent), unmoved, unreached };
    },
  }),
  move: method({
    doc: 'Moves the account out of retiring fleets, as a refresh does, and lists what stays behind.',
    params: {
      endSuperseded: [
        optional(boolean),
        'The person agrees to end what an earlier call listed in `superseded`. It calls `verifyPerson`.',
      ],
    },
    result: moveResult,
    async run({ hosted }, args) {
      const result = await hosted.account.move(args);
      if (result.kind !== 'done' || result.moved === undefined) return { result };
      return { result, moved: result.moved };
    },
  }),
  resumeChanges: method({
    doc: 'Continues the changes that this device has announced, or that were interrupted. It throws if the fleet fails.',
    result: list(resumed),
    async run({ hosted }, args) {
      const changes = await hosted.account.resumeChanges(args);
      return changes.map(({ method, outcome }) => ({ kind: method.kind, outcome: outcome.kind }));
    },
  }),
};
