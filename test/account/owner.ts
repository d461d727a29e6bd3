/** One person with the real SDK on several devices, and the states that the model allows for their account. */
import { createHash } from 'node:crypto';
import { expect } from 'vitest';
import { HoldfastError, ownerOf, type Vault } from '../../src/client/index.ts';
import { secretOf } from '../../src/client/vault/account/account.ts';
import { equalBytes } from '../../src/protocol/base/bytes.ts';
import { generateRecoveryCode } from '../../src/protocol/exports/client.ts';
import { SoftwareAuthenticator } from '../client/authenticator.ts';
import { PASSKEY } from '../client/vault-cases.ts';
import { type Device, newDevice } from '../node/snapshot/devices.ts';
import type { SparedFleet } from '../node/snapshot/spared-fleet.ts';
import {
  type Account,
  bringBack,
  type Call,
  complete,
  cutShort,
  EMPTY,
  type Item,
  isAnnounced,
  keysIn,
  type Outcome,
  PARTS,
  type Part,
} from './model.ts';
import type { Action, UserStep } from './stories.ts';

const bytesOf = (id: number): Buffer => createHash('sha256').update(`${id}`).digest();
const keyOf = (id: number): string => bytesOf(id).toString('hex');
const passcodeOf = (id: number): string => `${48_205_913 + 1_370_269 * id}`;
const codeOf = (id: number): string =>
  generateRecoveryCode((length) => bytesOf(id).subarray(0, length)).reveal();

/** The manual says to repeat these after an error. The two calls together count as one. */
const REPEATED: readonly Call['name'][] = [
  'rotate',
  'startOver',
  'finishStartOver',
  'cancel',
  'resume',
  'recover',
];

export class Owner {
  /** More than one while no call has told them apart. */
  #possible: readonly Account[] = [EMPTY];
  readonly #fleet: SparedFleet;
  readonly #name: string;
  readonly #devices = new Map<string, Device>();
  #lastId = 1;
  /** An app keeps its key while the account has none. */
  #key = 1;
  #oldKey = 0;

  constructor(fleet: SparedFleet, name: string) {
    this.#fleet = fleet;
    this.#name = name;
  }

  /** @returns the result, or undefined if the model does not describe this call in this state */
  async act({ action, cut, device: wanted }: UserStep): Promise<string | undefined> {
    const role = /startOver/i.test(action) ? 'next phone' : wanted;
    const device = this.#devices.get(role) ?? (await this.#newDevice());
    if (role !== 'new') this.#devices.set(role, device);
    if (role !== 'new' && this.#possible.some(({ undone }) => undone.length > 0)) {
      await device.vault.status();
      this.#possible = this.#possible.flatMap((account) => bringBack(account, role));
      await this.check();
    }
    const call = this.#callFor(action);
    if (call === undefined) return undefined;

    // The reply to a wrong guess can be lost after it was counted, so that a repetition is another guess.
    const { result: first, isCut } = await this.#perform(
      device,
      call,
      action === 'mistype' ? undefined : cut,
    );
    const isRepeated = isCut && REPEATED.includes(call.name);
    const result = isRepeated ? (await this.#perform(device, call)).result : first;
    const outcomes = this.#possible.flatMap((account): Outcome[] =>
      isCut && !isRepeated && result !== 'done'
        ? cutShort(account, role, call).map((next) => [result, next])
        : complete(account, role, call),
    );
    expect(outcomes.map(([allowed]) => allowed)).toContain(result);
    this.#possible = outcomes.filter(([allowed]) => allowed === result).map(([, next]) => next);
    return result;
  }

  /** It looks only if the outcome is open, because a node that has read an account may treat it differently. */
  async undergo(effect: (account: Account) => Account | Account[]): Promise<void> {
    const { length } = this.#possible;
    this.#possible = this.#possible.flatMap((account) => effect(account));
    if (this.#possible.length > length) await this.check();
  }

  /** Looks at the account from a new device, which can bring nothing back. It uses no guess. */
  async check(): Promise<void> {
    const { vault } = await this.#newDevice();
    const { methods, guesses, waiting } = await vault.account.overview();
    const keys = PARTS.map((part) => {
      const found = methods.find(({ method }) => method.kind === (part === 'code' ? 'recovery-code' : part));
      return (
        found &&
        this.#findKey((key) => equalBytes(ownerOf(secretOf(key)).publicKey, found.registration.core.ownerKey))
      );
    });
    const secretsKey = keys[PARTS.indexOf('secrets')];
    const secret = secretsKey && (await vault.secrets(keyOf(secretsKey))).get('seed')?.[0];
    const ids = {
      passcode: await this.#findPasscode(vault, keys[0]),
      code: await this.#findCode(vault),
      secret,
    };
    const seen = JSON.stringify({ keys, ...ids, guessesLeft: guesses?.guessesLeft });
    expect([...new Set(this.#possible.map(describe))], `the account of ${this.#name}`).toContain(seen);
    const left = this.#possible.filter((account) => describe(account) === seen);
    this.#possible = [...new Map(left.map((account) => [JSON.stringify(account), account])).values()];
    if (left.every((account) => isAnnounced(account) && !account.startOver?.isDoubtful))
      expect(waiting).not.toEqual([]);
  }

  #newDevice(): Promise<Device> {
    return newDevice(this.#fleet, this.#name, this.#lastId % this.#fleet.first.size);
  }

  #idsOf(part: Part): Set<number> {
    return new Set(this.#possible.flatMap(({ items }) => items[part]?.id ?? []));
  }

  #findKey(matches: (key: string) => boolean): number {
    return [this.#key, ...Array(this.#lastId + 1).keys()].find((id) => matches(keyOf(id))) ?? -1;
  }

  async #findPasscode(vault: Vault, key: number | undefined): Promise<number | undefined> {
    for (const id of this.#idsOf('passcode'))
      if (key && (await vault.checkPasscode(passcodeOf(id), keyOf(key)))) return id;
    return undefined;
  }

  async #findCode(vault: Vault): Promise<number | undefined> {
    for (const id of this.#idsOf('code'))
      if ((await vault.recoverWithCode(codeOf(id))).kind === 'opened') return id;
    return undefined;
  }

  #callFor(action: Action): Call | undefined {
    const { items } = this.#possible[0]!;
    const [key = this.#key, ...otherKeys] = keysIn(items);
    if (key !== this.#key) this.#oldKey = this.#key;
    this.#key = key;
    this.#lastId += 1;
    const id = this.#lastId;
    if (action === 'recover' || action === 'mistype')
      return { name: 'recover', id: (action === 'recover' && items.passcode?.id) || id };
    if (action === 'recoverWithCode') return { name: action, id: items.code?.id ?? id };
    if (action === 'status') return { name: action };
    if (action === 'delete with an old key') return { name: 'delete', key: this.#oldKey };
    // A rotation that has come back in part leaves two keys. test/client/rotation goes on from there.
    if (otherKeys.length > 0 || (action === 'passkey' && items.passkey)) return undefined;
    if (action === 'resume' || action === 'startOver') return { name: action };
    if (action === 'delete' || action === 'cancel')
      return action === 'cancel' && !items.passcode ? undefined : { name: action, key };
    if (action === 'rotate' || action === 'finishStartOver')
      return { name: action, key, item: { id, key: id } };
    return { name: 'set', part: action, item: { id, key } };
  }

  async #perform({ vault, network }: Device, call: Call, cut?: UserStep['cut']) {
    const arm = ({ messages }: { messages: number }): void => {
      Object.assign(network, {
        requestsLeft: Math.ceil(messages / 2),
        losesReply: messages % 2 === 1,
        tamper: undefined,
      });
    };
    if (cut?.afterVotes === false) arm(cut);
    else if (cut)
      network.tamper = (answer) => {
        if (answer.said.some(({ signed }) => Buffer.from(signed.bytes).includes('register-vote'))) arm(cut);
        return answer;
      };
    const result = await this.#send(vault, call).catch(resultOf);
    const isCut = network.requestsLeft <= 0;
    arm({ messages: Infinity });
    return { result, isCut };
  }

  async #send(vault: Vault, call: Call): Promise<string> {
    if (call.name !== 'recover' && call.name !== 'recoverWithCode')
      return change(vault, call).then(() => 'done');
    // As an app does, which so hears what became of a call that was cut.
    await vault.status();
    const got = await (call.name === 'recover'
      ? vault.recover(passcodeOf(call.id))
      : vault.recoverWithCode(codeOf(call.id)));
    if (got.kind === 'opened') return `key ${this.#findKey((key) => key === got.key)}`;
    return got.kind === 'last-guess' ? 'locked' : got.kind;
  }
}

function describe({ items, guessesLeft }: Account): string {
  return JSON.stringify({
    keys: PARTS.map((part) => items[part]?.key),
    passcode: items.passcode?.id,
    code: items.code?.id,
    secret: items.secrets?.id,
    guessesLeft: items.passcode && guessesLeft,
  });
}

function change(vault: Vault, call: Call): Promise<unknown> {
  switch (call.name) {
    case 'set':
      return set(vault, call.part, call.item);
    case 'rotate':
      return vault.rotate(keyOf(call.key), passcodeOf(call.item.id), { newKey: keyOf(call.item.key) });
    case 'finishStartOver':
      return vault.finishStartOver(passcodeOf(call.item.id), keyOf(call.item.key));
    case 'delete':
    case 'cancel':
      return vault[call.name](keyOf(call.key));
    case 'resume':
      return vault.account.resume();
    case 'startOver':
      return vault.startOver();
    default:
      return vault.status();
  }
}

function set(vault: Vault, part: Part, { id, key: keyId }: Item): Promise<unknown> {
  const key = keyOf(keyId);
  switch (part) {
    case 'passcode':
      return vault.store(passcodeOf(id), key);
    case 'code':
      return vault.addRecoveryCode(key, { code: codeOf(id) });
    case 'passkey':
      return vault.addPasskey(key, {
        ...PASSKEY,
        authenticators: new SoftwareAuthenticator(),
        evenAsOnlyMethod: true,
      });
    case 'contacts':
      return vault.addContact(key, 'Carol', { show: () => undefined });
    case 'secrets':
      return vault.setSecret(key, 'seed', Uint8Array.of(id), { replace: true });
  }
}

function resultOf(error: unknown): string {
  if (!(error instanceof HoldfastError) || error.code === 'alarm') throw error;
  if (error.code === 'cooling-off') return error.evidence['onHold'] ? 'on hold' : 'waiting';
  return error.code === 'cancelled' ? 'not-allowed' : error.code;
}
