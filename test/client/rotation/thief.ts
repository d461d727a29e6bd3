/** Simulates a thief who has a login, a stolen key, and the codes and votes collected with it. */

import { generateRecoveryCode, ownerOf, readRecoveryCode } from '#protocol/client';
import { ALL_METHODS, PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { generateKey, type Vault } from '../../../src/client/index.ts';
import type { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { memoryTexts } from '../../../src/client/vault/device-state/versioned-json.ts';
import { clientOf } from '../../../src/client/vault/internals.ts';
import { normalisePasscode } from '../../../src/client/vault/passcode/passcode.ts';
import { systemRandom } from '../../../src/protocol/exports/base.ts';
import { KEY_HISTORY } from '../../../src/protocol/registration/slot.ts';
import { SoftwareAuthenticator } from '../authenticator.ts';
import { replaceKey } from '../replace-key.ts';
import { addPasskey, attempt, connectThrough, offline, type Request, secret } from './account.ts';

const OWN_PIN = '70418263';
const NO_HARDENING = { kdf: { kind: 'none' } } as const;

type Action = (vault: Vault, thief: Thief) => Promise<unknown>;

/** The attacks that leave the owner's passcode, secrets and earlier keys alone. */
const QUIET = {
  plantCode: (vault, { key, codes }) => vault.addRecoveryCode(key, { show: (code) => codes.push(code) }),
  plantContact: (vault, { key, contacts }) =>
    vault.addContact(key, 'Bob', { waitSeconds: 0, show: (code) => contacts.push(code) }),
  plantPasskey: (vault, thief) => addPasskey(vault, thief.key, 'tablet', thief.authenticators),
  // The low-level client does not ask whether the passcode still has the key.
  plantCodeDirectly: (vault, thief) =>
    clientOf(vault).deposit(RECOVERY_CODE, secret(thief.key), thief.newCode(), NO_HARDENING),
  plantOwnKey: (vault, thief) =>
    clientOf(vault).deposit(RECOVERY_CODE, secret(thief.ownKey), thief.newCode(), {
      ...NO_HARDENING,
      owner: ownerOf(secret(thief.key)),
    }),
  weakenPolicy: async (vault, { key }) => {
    const client = clientOf(vault);
    const old = await client.registration(PASSCODE);
    const weak = old && {
      ...old,
      core: { ...old.core, policy: { ...old.core.policy, coolingOffSeconds: 0 } },
    };
    return weak && client.depositAgain(PASSCODE, weak, secret(key));
  },
  move: (vault, { key }) => vault.move(key),
  cancel: (vault, { key }) => vault.cancel(key),
  usePasscode: (vault, { passcode }) => vault.recover(passcode),
  useCode: async (vault, { codes }) => codes.length > 0 && vault.recoverWithCode(codes.at(-1)!),
  usePasskey: (vault, { authenticators }) => vault.recoverWithPasskey({ authenticators }),
  useContacts: async (vault, { contacts }) => {
    await vault.recoverWithContacts(contacts);
    return vault.recoverWithContacts(contacts);
  },
} satisfies Record<string, Action>;

/** The attacks that take the account or its contents, if the thief acts first. */
const DESTRUCTIVE = {
  releaseVotes: (vault, thief) => thief.releaseVotes(vault),
  finish: async (vault) => {
    const client = clientOf(vault);
    for (const method of ALL_METHODS) await attempt(client.finish(method));
  },
  resume: ({ account }) => account.resume(),
  deleteAsOwner: async (vault, { key }) => {
    const client = clientOf(vault);
    for (const method of [...ALL_METHODS].reverse())
      if ((await client.holds(method)) !== 'nothing') await attempt(client.remove(method, { owner: key }));
  },
  announceDeletion: (vault) => clientOf(vault).remove(PASSCODE),
  announceReplacement: (vault, { ownKey }) => replaceKey(vault, OWN_PIN, ownKey),
  changePasscode: (vault, { key }) =>
    clientOf(vault).deposit(PASSCODE, secret(key), normalisePasscode(OWN_PIN)),
  replaceKey: (vault, { key, ownKey }) => replaceKey(vault, OWN_PIN, ownKey, key),
  rotate: (vault, { key }) => vault.rotate(key, OWN_PIN, { deleteUnopened: true }),
  removeSecret: (vault, { key }) => vault.setSecret(key, 'seed', null),
  deleteHistory: (vault, { key }) => clientOf(vault).remove(KEY_HISTORY, { owner: ownerOf(secret(key)) }),
  delete: (vault, { key }) => vault.delete(key),
  deleteWithOwnKey: (vault, { ownKey }) => vault.delete(ownKey),
} satisfies Record<string, Action>;

const ACTIONS = { ...QUIET, ...DESTRUCTIVE };
export type ActionName = keyof typeof ACTIONS;
export const QUIET_ACTIONS = Object.keys(QUIET) as ActionName[];
export const DESTRUCTIVE_ACTIONS = Object.keys(DESTRUCTIVE) as ActionName[];

export interface Attack {
  readonly action: ActionName;
  /** Gets the votes, and keeps the activation for later. */
  readonly holdsVotes?: boolean;
  /** Talks to the oldest fleet, wherever the account is. */
  readonly inOldFleet?: boolean;
}

export class Thief {
  key: string;
  /** The account's passcode, which the stolen key reveals. */
  passcode: string;
  readonly ownKey = generateKey();
  readonly codes: string[] = [];
  readonly contacts: string[] = [];
  readonly authenticators = new SoftwareAuthenticator();
  readonly #fleet: MemoryFleet;
  readonly #storage = memoryTexts();
  readonly #held = new Map<unknown, Request>();
  #headers: RequestInit['headers'];

  constructor(fleet: MemoryFleet, key: string, passcode: string) {
    this.#fleet = fleet;
    this.key = key;
    this.passcode = passcode;
  }

  /**
   * Carries out one attack.
   * @returns the key that the call gave, if any
   */
  async act({ action, holdsVotes, inOldFleet }: Attack): Promise<string | undefined> {
    const before = (request: Request) => {
      this.#headers = request.init.headers;
      if (!holdsVotes || request.op !== 'activate') return;
      this.#held.set(request.url + request.init.body, request);
      offline();
    };
    const oldest = inOldFleet && (await this.#fleet.connect('alice')).entry.fleets.at(-1)!.fleet.id;
    const vault = await connectThrough(this.#fleet, before, {
      storage: this.#storage,
      ...(oldest && { fleet: oldest }),
    });
    return Object(await attempt<unknown>(ACTIONS[action](vault, this))).key;
  }

  newCode() {
    this.codes.push(generateRecoveryCode(systemRandom).reveal());
    return readRecoveryCode(this.codes.at(-1)!);
  }

  async releaseVotes(vault: Vault): Promise<void> {
    // Make any request, to get a fresh access token.
    await clientOf(vault).status(PASSCODE);
    const { fetch } = this.#fleet.optionsFor('alice');
    for (const { url, init } of this.#held.values())
      await fetch(url, { ...init, headers: this.#headers! }).catch(() => undefined);
  }
}
