/**
 * Simulates one person with several phones, a thief with the login, and the fleet. Tests read the true state
 * through the lower layer.
 */
import '../fast-crypto.ts';
import { beforeAll, vi } from 'vitest';
import {
  type AccountState,
  type FirstMethod,
  generateKey,
  HoldfastError,
  type UnlockMethod,
  type Vault,
} from '../../../src/client/index.ts';
import { useTimer } from '../../../src/client/vault/transport/abort.ts';
import { LaggingFleet } from '../../account/overlaps/fleet.ts';
import { SoftwareAuthenticator } from '../authenticator.ts';
import { Phone, USER } from './phone.ts';

export const DAY_MS = 86_400_000;

export type Kind = 'passcode' | 'recovery-code' | 'passkey';

/** Keeps a paused request from timing out on a busy machine. */
export function withLongTimeouts(): void {
  beforeAll(() => {
    const start = setTimeout;
    vi.stubGlobal('setTimeout', (wake: () => void, ms = 0) => start(wake, ms >= 1000 ? 100 * ms : ms));
    return () => void vi.unstubAllGlobals();
  });
}

export class World {
  readonly fleet: LaggingFleet;
  readonly phones: readonly [Phone, Phone, Phone];
  /** What the person has chosen or written down, the newest first. Some of it never took effect. */
  readonly passcodes: string[] = [];
  readonly codes: string[] = [];
  readonly printed: string[] = [];
  readonly keyring = new Keyring();

  constructor(size: 3 | 5 = 3) {
    this.fleet = new LaggingFleet(size);
    // The pauses between a call's tries pass on the fleet's clock.
    useTimer((wake, ms) => {
      this.fleet.memory.advance(ms);
      setImmediate(wake);
      return () => undefined;
    });
    const passkeys = {
      relyingParty: { id: 'vault.example', name: 'Example' },
      user: { name: USER, displayName: USER },
      authenticators: this.keyring,
    };
    const phone = () => new Phone(this.fleet, { passkeys });
    this.phones = [phone(), phone(), phone()];
  }

  /** Connects a new device that has only the login. */
  stranger(): Promise<Vault> {
    return this.fleet.memory.connect(USER);
  }

  newPasscode(): string {
    this.passcodes.unshift(`tiger ${generateKey().slice(0, 10)}`);
    return this.passcodes[0] as string;
  }

  choose(kind: Kind): FirstMethod {
    if (kind === 'passcode') return { passcode: this.newPasscode() };
    if (kind === 'passkey') return { passkeyName: `key ${generateKey().slice(0, 6)}` };
    this.codes.unshift(this.phones[0].account.newRecoveryCode());
    return { recoveryCode: this.codes[0] as string };
  }

  /** Finds what the person has that gives this key on a new device now. It uses no guess. */
  async wayTo(key: string): Promise<UnlockMethod | undefined> {
    const vault = await this.stranger();
    const status = await vault.status();
    if (status.kind === 'stored' && status.guessesLeft > 0 && (await vault.checkKey(key)) === 'current')
      for (const passcode of this.passcodes)
        if (await vault.checkPasscode(passcode, key)) return { passcode };
    const opens = (got?: { kind: string; key?: string }) => got?.kind === 'opened' && got.key === key;
    for (const recoveryCode of this.codes)
      if (opens(await vault.recoverWithCode(recoveryCode))) return { recoveryCode };
    const got = await vault.recoverWithPasskey({ authenticators: this.keyring }).catch((error) => {
      if (!(error instanceof HoldfastError && error.code === 'passkey-refused')) throw error;
    });
    return opens(got ?? undefined) ? { passkey: true } : undefined;
  }

  /** Finds the account's key among those of the person's phones. */
  async currentKey(): Promise<string | undefined> {
    const vault = await this.stranger();
    for (const { account } of this.phones)
      for (const key of await account.keysForRestore())
        if ((await vault.checkKey(key)) === 'current') return key;
    return undefined;
  }
}

/** Uses a new security key for each passkey, and tries them all in a recovery. */
class Keyring {
  readonly #keys: SoftwareAuthenticator[] = [];
  /** The person closes the next prompt. */
  dismisses = false;

  create: SoftwareAuthenticator['create'] = async (options) => {
    if (this.dismisses) throw new DOMException('dismissed', 'NotAllowedError');
    const key = new SoftwareAuthenticator();
    this.#keys.unshift(key);
    return key.create(options);
  };

  get: SoftwareAuthenticator['get'] = async (options) => {
    for (const key of this.#keys) {
      const credential = await key.get(options).catch(() => undefined);
      if (credential !== undefined) return credential;
    }
    throw new DOMException('no passkey', 'NotAllowedError');
  };
}

export const methodAlertsOf = ({ alerts }: Pick<AccountState, 'alerts'>) =>
  alerts.filter(({ kind }) => kind.startsWith('method-'));

export const kindsOf = ({ alerts }: Pick<AccountState, 'alerts'>) => alerts.map(({ kind }) => kind);

/** Creates two phones that have the key, and a new one that lacks it. */
export async function turnedOn(kind: Kind = 'passcode') {
  const world = new World();
  const [phone, second, fresh] = world.phones;
  await phone.account.turnOn(world.choose(kind));
  const key = (await phone.account.exportKey()) as string;
  await second.account.unlock({ key });
  return {
    world,
    phone,
    second,
    fresh,
    key,
    memory: world.fleet.memory,
    passcode: world.passcodes[0] as string,
  };
}
