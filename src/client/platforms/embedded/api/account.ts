/**
 * The account methods that a native app's settings screen calls. They take the backup key, whereas the SDK's
 * methods take the owner key derived from it.
 */
import { fail, toHex } from '#protocol/base';
import { medianTimeMs, type Owner, ownerOf } from '#protocol/client';
import { parseResetOrder } from '#protocol/registration';
import { secretOf } from '../../../vault/account.ts';
import type { AccountManager } from '../../../vault/account-manager.ts';
import { groupChanges } from '../../../vault/low-level/group-changes.ts';
import type { PendingChange } from '../../../vault/low-level/pending-changes.ts';
import type { KeyAccess } from '../../../vault/reading/health.ts';
import type { Overview, RecoveryMethod } from '../../../vault/reading/overview.ts';
import type { Vault } from '../../../vault/vault.ts';
import {
  boolean,
  enumOf,
  integer,
  key,
  list,
  type Method,
  methodsOf,
  nothing,
  optional,
  record,
  string,
  union,
  type ValueOf,
} from './describe.ts';
import { kindsOf, type MethodNames, resetOrder } from './vault.ts';
import { conflict, conflicts, methodKind, pendingKind } from './vault-types.ts';

const method = methodsOf<{ readonly vault: Vault }>();
const ownerOfKey = (hex: string): Owner => ownerOf(secretOf(hex));

const recoveryMethod = record('RecoveryMethod', 'A recovery method, or the secrets.', {
  id: [string, 'Tells it from the others of its kind.'],
  kind: methodKind,
  name: [optional(string), 'Of a passkey. Show it as text: a thief may have chosen it.'],
  fleet: string,
});

function describeMethod({ method, passkey, fleet }: RecoveryMethod): ValueOf<typeof recoveryMethod> {
  // Identify a passkey by its credential id, because a later passkey can reuse the slot of a removed one.
  return {
    id: toHex(passkey?.id ?? method.name),
    kind: method.kind,
    fleet,
    ...(passkey && { name: passkey.name }),
  };
}

const accountEvent = record('AccountEvent', 'Something that happened to the account.', {
  kind: [string, 'Such as `guess`, `success`, `replaced` or `locked`.'],
  method: optional(methodKind),
  count: integer,
  timeMs: [integer, 'When it happened last, in milliseconds since 1970. It is 0 if no node knows.'],
  certain: [boolean, 'More nodes report it than may lie.'],
});

function describeEvent({ method, seen, ...event }: Overview['events'][number]): ValueOf<typeof accountEvent> {
  return {
    ...event,
    timeMs: medianTimeMs(seen.map(({ timeMs }) => timeMs)),
    ...(method && { method: method.kind }),
  };
}

const withoutPasscode = {
  otherMethod: [optional(methodKind), 'Another recovery method of this key.'],
  hasSecrets: boolean,
} as const;

const keyAccess = union('KeyAccess', 'What would bring the key back.', {
  passcode: [
    'The passcode does.',
    { guessesLeft: integer, isLow: [boolean, 'Half of the guesses are used.'] },
  ],
  locked: ['The passcode is locked.', withoutPasscode],
  'no-passcode': ['There is no passcode.', withoutPasscode],
  replaced: ['The passcode opens another key.', {}],
  'record-lost': ['The nodes have lost the record of the passcode. It may come back.', {}],
  nothing: ['No fleet has anything of this key.', {}],
});

function describeAccess(access: KeyAccess): ValueOf<typeof keyAccess> {
  if (access.kind === 'passcode') return { ...access, guessesLeft: access.guesses.guessesLeft };
  return 'spare' in access ? { ...access, ...(access.spare && { otherMethod: access.spare.kind }) } : access;
}

const waiting = [list(methodKind), 'What is announced, and the owner can still cancel.'] as const;

const pendingRequest = record('PendingRequest', 'One request that the owner can still cancel.', {
  kind: pendingKind,
  announcedMs: [integer, 'When it was announced, in milliseconds since 1970.'],
  earliestMs: [integer, 'When it can take effect at the earliest. That may be in the past.'],
  methods: [list(methodKind), 'One for each of its announcements.'],
});

const requests = [
  optional(list(pendingRequest)),
  'All of `waiting` by request, the most urgent first.',
] as const;

function describeWaiting(changes: readonly PendingChange[]): {
  readonly waiting: ReturnType<typeof kindsOf>;
  readonly requests: ValueOf<typeof pendingRequest>[];
} {
  return {
    waiting: kindsOf(changes),
    requests: groupChanges(changes).map((request) => ({ ...request, methods: kindsOf(request.changes) })),
  };
}

/** Not exposed: with the backup key, `methods`, `usesKey`, `vault.checkKey` and `vault.cancel` do the same. */
type ForOwnerKeys = 'registration' | 'usesOwner' | 'checkOwner' | 'cancel';
/** Not exposed: these are for backends. A device deletes an account with `delete`. */
type ForBackends = 'announceDeletion' | 'finishDeletion';
/** Not exposed: native apps get the account state that is computed from these. */
type ForAccountState = 'read' | 'sealKey' | 'unsealKey';

export const accountMethods: Record<
  Exclude<MethodNames<AccountManager>, ForOwnerKeys | ForBackends | ForAccountState> | 'usesKey',
  Method<{ readonly vault: Vault }>
> = {
  overview: method({
    doc: 'Reads the state and the events of the account. It uses no guess.',
    result: record('Overview', 'What a settings screen shows.', {
      guesses: optional(
        record('Guesses', 'The guesses at the passcode.', {
          guessesLeft: integer,
          guessesUsed: integer,
          waitMs: integer,
        }),
      ),
      methods: list(recoveryMethod),
      waiting,
      events: [list(accountEvent), 'The newest first.'],
      unmoved: [list(string), 'Retiring fleets that still have something of the key.'],
      unreached: [list(string), 'Retiring fleets that did not answer.'],
      conflicts,
      requests,
      isRecordLost: [optional(boolean), 'The account has a passcode, and the nodes cannot open it now.'],
    }),
    async run({ vault }, args) {
      const overview = await vault.account.overview(args);
      return {
        ...overview,
        methods: overview.methods.map(describeMethod),
        ...describeWaiting(overview.waiting),
        events: overview.events.map(describeEvent),
        ...(overview.passcode.lost && { isRecordLost: true }),
      };
    },
  }),
  methods: method({
    doc: 'Lists the recovery methods and the secrets, beginning with the passcode.',
    result: list(recoveryMethod),
    run: async ({ vault }, args) => (await vault.account.methods(args)).map(describeMethod),
  }),
  remove: method({
    doc: 'Removes one recovery method. It is no error if that is gone already.',
    params: { method: recoveryMethod, key },
    result: nothing,
    async run({ vault }, { method: wanted, key, ...options }) {
      const owner = ownerOfKey(key);
      const { methods, unreached } = await vault.account.overview(options);
      const found = methods.find(
        (listed) => listed.method.kind === wanted.kind && describeMethod(listed).id === wanted.id,
      );
      if (found !== undefined) await vault.account.remove(found, owner, options);
      else if (unreached.length > 0)
        fail('no-quorum', 'a retiring fleet may still have it, and does not answer');
    },
  }),
  health: method({
    doc: 'Asks whether the owner could get this key back. It uses no guess.',
    params: { key },
    result: record('AccountHealth', 'What opens the key, and what is announced.', {
      fleet: string,
      access: keyAccess,
      waiting,
      conflicts,
      requests,
    }),
    async run({ vault }, { key, signal }) {
      const health = await vault.account.health(ownerOfKey(key), { signal });
      return { ...health, access: describeAccess(health.access), ...describeWaiting(health.waiting) };
    },
  }),
  requireWritable: method({
    doc: 'Throws unless the fleet takes new passcodes. Call it before you ask the person for one.',
    result: nothing,
    run: ({ vault }, args) => vault.account.requireWritable(args),
  }),
  planMove: method({
    doc: 'Asks what retiring fleets still have of the account.',
    result: record('MovePlan', 'What is left to move.', {
      unmoved: list(recoveryMethod),
      unlockWith: [list(recoveryMethod), 'These give the key for `move`. Empty if nothing of it is left.'],
    }),
    async run({ vault }, args) {
      const { unmoved, unlockWith } = await vault.account.planMove(args);
      return { unmoved: unmoved.map(describeMethod), unlockWith: unlockWith.map(describeMethod) };
    },
  }),
  usesKey: method({
    doc: 'Asks whether any part of the account is under a key. Ask before you discard a saved key.',
    params: { key },
    result: boolean,
    run: ({ vault }, { key, signal }) => vault.account.usesOwner(ownerOfKey(key), { signal }),
  }),
  lastRotation: method({
    doc: 'Asks whether a rotation was interrupted. If so, repeat `rotate`.',
    result: enumOf('RotationState', "Whether a rotation made the account's key.", [
      'none',
      'interrupted',
      'rotated',
    ]),
    run: ({ vault }, args) => vault.account.lastRotation(args),
  }),
  conflicts: method({
    doc: 'Lists the changes that this device knows of, and that a restored fleet lacks.',
    result: list(conflict),
    run: ({ vault }, args) => vault.account.conflicts(args),
  }),
  dismissConflicts: method({
    doc: 'Accepts the account as the restored fleet has it.',
    result: nothing,
    run: ({ vault }, args) => vault.account.dismissConflicts(args),
  }),
  delete: method({
    doc: 'Deletes the account. Without its key, that is announced, and waits.',
    params: {
      keys: [optional(list(key)), 'A `resetOrder` names the first of them.'],
      resetOrder,
    },
    result: list(
      record('Deletion', 'What became of one recovery method, or of the secrets.', {
        kind: methodKind,
        fleet: string,
        secondsLeft: [optional(integer), 'Set if the deletion must wait. Call again after this time.'],
      }),
    ),
    async run({ vault }, { keys = [], resetOrder, ...options }) {
      const order = resetOrder !== undefined && { resetOrder: parseResetOrder(resetOrder) };
      const deletions = await vault.account.delete({ owners: keys.map(ownerOfKey), ...order, ...options });
      return deletions.map((deletion) => ({ ...deletion, kind: deletion.method.kind }));
    },
  }),
  resume: method({
    doc: 'Continues the changes that this device began, also those whose call threw.',
    result: list(
      record('Resumed', 'What became of a change.', {
        kind: methodKind,
        outcome: enumOf('ChangeOutcome', 'Only a change that is `deposited` is active.', [
          'deposited',
          'superseded',
          'waiting',
          'refused',
          'unfinished',
          'failed',
        ]),
      }),
    ),
    run: async ({ vault }, args) =>
      (await vault.account.resume(args)).map(({ method, outcome }) => ({
        kind: method.kind,
        outcome: outcome.kind,
      })),
  }),
};
