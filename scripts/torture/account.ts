import { Secret } from '#protocol/base';
import { generateRecoveryCode, readRecoveryCode } from '#protocol/client';
import { PASSCODE, RECOVERY_CODE, UNLIMITED_GUESSES } from '#protocol/registration';
import type { Deposited, Id, PendingStore, Recovered } from '../../src/client/index.ts';
import { pendingAnnouncements } from '../../src/client/vault/low-level/pending-changes.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import type { PasskeyClient } from '../../src/client/vault/passkeys/passkey-client.ts';
import { fastVerify } from '../../src/platform/openssl/verify.ts';
import { fail } from '../../src/protocol/base/errors.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { ownerOf } from '../../src/protocol/device/open-secret.ts';
import { SoftwareAuthenticator } from '../../test/client/authenticator.ts';
import { QUICK, type TestFleet } from '../../test/e2e/fleet.ts';
import type { Cluster } from './cluster.ts';
import { drain, forge, hidingLocks } from './greedy-thief.ts';
import type { History, Line } from './history.ts';
import { GREEDY, isThiefs, type Persona } from './personas.ts';
import { recordingStore } from './recording-store.ts';

const QUORUM = 3;
/** People give up after this time and start again, which interrupts many operations. */
const PATIENCE_MS = 20_000;
/** The device with which people use the newer fleet, and their passcode there. */
const NEWER = 'newer fleet';
const MOVED = normalisePasscode('moved');
/** A thief's device that is first used when everything has healed. */
export const LAST_THIEF = 'last thief';
/** The device with which the owner first uses the recovery code when everything has healed. */
export const NEW_PHONE = 'new phone';

/** The client's own verification would take most of the time of this process. */
const verify = fastVerify();

export class Account {
  readonly name: string;
  readonly #cluster: Cluster;
  readonly #history: History;
  readonly #persona: Persona;
  readonly #options: typeof QUICK;
  readonly #key = new Secret(systemRandom(32));
  readonly #code = newCode();
  readonly #devices = new Map<string, PasskeyClient>();
  /** What each device keeps from one login to the next. */
  readonly #pendingStores = new Map<string, PendingStore>();
  /** All devices of the person share this authenticator. */
  readonly #authenticators = new SoftwareAuthenticator();
  /**
   * The passcodes that the person chose, the newest last. After an interrupted deposit, an older one may be
   * active.
   */
  readonly passcodes: string[] = [];
  /** The announcements that a quorum of nodes has shown. */
  readonly #announced = new Set<Id>();
  /** The keys that thieves deposited, by their passcodes. */
  readonly #stolen = new Map<string, Secret<Uint8Array>>();
  /**
   * The newest registration that any device has seen. If it is a thief's, recoveries show that it is in
   * force.
   */
  #known: { readonly generation: number; readonly note?: string } = { generation: 0 };
  /** Whether the greedy thief has used up the guesses, and the owner has not set a new passcode since. */
  isDrained = false;

  constructor(name: string, persona: Persona, cluster: Cluster, history: History) {
    this.name = name;
    this.#persona = persona;
    const { coolingOffSeconds = QUICK.policy.coolingOffSeconds } = this.#persona;
    this.#options = { ...QUICK, policy: { ...QUICK.policy, coolingOffSeconds } };
    this.#cluster = cluster;
    this.#history = history;
  }

  async logIn(): Promise<void> {
    const { fleet, newer, both, network, web } = this.#cluster;
    const devices = [
      ...Object.keys(this.#persona.devices),
      NEWER,
      NEW_PHONE,
      ...(this.isCareless ? [LAST_THIEF] : []),
    ];
    for (const [first, device] of devices.entries()) {
      const isNoted = (slot: Id) => device !== NEWER && slot === this.#client(device).slot(PASSCODE);
      const pendingStore =
        this.#pendingStores.get(device) ??
        recordingStore(isNoted, (line) => this.#history.write({ ...line, person: this.name, device }));
      const fetch = network.ofDevices(device === GREEDY ? hidingLocks(web.fetch) : web.fetch);
      const there = device === NEWER && { entry: both, fleet: idOf(newer) };
      this.#pendingStores.set(device, pendingStore);
      this.#devices.set(
        device,
        await fleet.device(this.name, first, {
          ...there,
          pendingStore,
          fetch,
          verify,
          patienceMs: PATIENCE_MS,
        }),
      );
    }
  }

  get isCareless(): boolean {
    return this.#persona.coolingOffSeconds !== undefined;
  }

  get coolingOffMs(): number {
    return this.#options.policy.coolingOffSeconds * 1000;
  }

  get passcode(): string {
    return this.#known.note ?? this.passcodes.at(-1) ?? 'none yet';
  }

  #client(device: string): PasskeyClient {
    return this.#devices.get(device) ?? fail('alarm', 'nobody has this device', { device });
  }

  recover(device: string, passcode: string, isForged = false): Promise<Recovered | undefined> {
    const [client, pendingStore, input] = [
      this.#client(device),
      this.#pendingStores.get(device),
      normalisePasscode(passcode),
    ];
    const recover = async () => {
      if (isForged && pendingStore) await forge(client, pendingStore, input);
      return client.recover(PASSCODE, input);
    };
    const begun = { person: this.name, device, act: 'recover', passcode };
    return this.#history.during(begun, recover, (got) => this.#recovered(got, this.#stolen.get(passcode)));
  }

  async drain(stop: AbortSignal, sparing?: number): Promise<object> {
    this.isDrained = await drain((isForged) => this.recover(GREEDY, 'mistyped', isForged), stop, sparing);
    return NOTHING;
  }

  addCode(device: string): Promise<Outcome | undefined> {
    const options = {
      kdf: { kind: 'none' },
      policy: { ...this.#options.policy, guesses: UNLIMITED_GUESSES },
    } as const;
    const add = () => this.#client(device).deposit(RECOVERY_CODE, this.#key, this.#code, options);
    return this.#history.during({ person: this.name, device, act: 'add code' }, add);
  }

  tryCode(device: string, act: 'open code' | 'guess code'): Promise<Outcome | undefined> {
    const recover = () =>
      this.#client(device).recover(RECOVERY_CODE, act === 'open code' ? this.#code : newCode());
    return this.#history.during({ person: this.name, device, act }, recover, (got) => this.#recovered(got));
  }

  #recovered(got: Recovered, key = this.#key): Line {
    if (got.kind === 'wrong') return { sure: got.sure, left: got.guessesLeft };
    if (got.kind === 'waiting') return { waitMs: got.waitMs };
    if (got.kind !== 'opened') return {};
    return {
      right: this.#isKey(got.opened.secret, key),
      confirmed: got.confirmed,
      generation: got.registration.generation,
    };
  }

  deposit(device: string): Promise<Deposited | undefined> {
    const passcode = `${this.name}'s passcode ${this.passcodes.length + 1}`;
    this.passcodes.push(passcode);
    return this.#depositAs(device, passcode, this.#key);
  }

  /** The thief announces a key of their own, which the owner key would have to approve. */
  announce(device: string): Promise<Deposited | undefined> {
    const [passcode, key] = [`thief's passcode ${this.#stolen.size + 1}`, new Secret(systemRandom(32))];
    this.#stolen.set(passcode, key);
    return this.#depositAs(device, passcode, key);
  }

  #depositAs(device: string, passcode: string, key: Secret<Uint8Array>): Promise<Deposited | undefined> {
    const deposit = () =>
      this.#client(device).deposit(PASSCODE, key, normalisePasscode(passcode), {
        ...this.#options,
        note: passcode,
      });
    return this.#write(device, { act: 'deposit', passcode }, deposit);
  }

  remove(device: string, movedTo?: Id): Promise<Deposited | undefined> {
    const options = {
      policy: QUICK.policy,
      ...(!isThiefs(device) && { owner: ownerOf(this.#key) }),
      ...(movedTo && { movedTo }),
    };
    return this.#write(device, { act: 'remove' }, () => this.#client(device).remove(PASSCODE, options));
  }

  /**
   * Whoever must wait looks which nodes have the announcement. One node alone may lose it before it tells
   * anybody.
   */
  async #write(device: string, begun: Line, work: () => Promise<Deposited>): Promise<Deposited | undefined> {
    const done = await this.#history.during(
      { person: this.name, device, ...begun },
      work,
      this.#describeDeposit,
    );
    if (done?.kind !== 'waiting') return done;
    const client = this.#client(device);
    const feed = await client.events(PASSCODE).catch(() => undefined);
    for (const { slot, kind, generation, digest, seen } of feed?.events ?? []) {
      if (
        slot !== client.slot(PASSCODE) ||
        kind !== 'announced' ||
        seen.length < QUORUM ||
        this.#announced.has(digest)
      )
        continue;
      this.#announced.add(digest);
      this.#history.write({ line: 'announced', person: this.name, generation, digest });
    }
    return done;
  }

  finish(device: string): Promise<object | undefined> {
    const finish = async () => (await this.#client(device).finish(PASSCODE)) ?? NOTHING;
    return this.#history.during({ person: this.name, device, act: 'finish' }, finish, this.#describeDeposit);
  }

  /**
   * Copies the key to the newer fleet, opens it there, and deletes it here. Whoever is interrupted tries
   * again.
   */
  async move(device: string): Promise<object | undefined> {
    const to = idOf(this.#cluster.newer);
    const there = this.#client(NEWER);
    const move = async () => {
      const wasThere = (await there.holds(PASSCODE)) === 'registration';
      const done = wasThere ? undefined : await there.deposit(PASSCODE, this.#key, MOVED, QUICK);
      return done === undefined || done.kind === 'deposited' ? there.recover(PASSCODE, MOVED) : done;
    };
    const moved = await this.#history.during({ person: this.name, device, act: 'move' }, move, (got) =>
      got.kind === 'opened' ? { right: this.#isKey(got.opened.secret) } : {},
    );
    return moved?.kind === 'opened' ? this.remove(device, to) : moved;
  }

  /** Cancels what a thief announced. */
  object(device: string): Promise<Outcome | undefined> {
    const client = this.#client(device);
    const object = async () => {
      const [{ registration }, { events }] = await Promise.all([
        client.status(PASSCODE),
        client.events(PASSCODE),
      ]);
      if (registration === undefined) return NOTHING;
      const ofPasscode = events.filter(({ slot }) => slot === client.slot(PASSCODE));
      const [announced] = pendingAnnouncements(ofPasscode, registration.generation);
      if (announced === undefined) return NOTHING;
      return {
        ...announced,
        kind: (await client.cancel(PASSCODE, announced, { registration, owner: ownerOf(this.#key) })).kind,
      };
    };
    return this.#history.during(
      { person: this.name, device, act: 'object' },
      object,
      ({ kind: _, ...announced }) => announced,
    );
  }

  addPasskey(device: string): Promise<Outcome | undefined> {
    const [id, name] = ['vault.example', this.name];
    const options = {
      name,
      relyingParty: { id, name: id },
      user: { name, displayName: name },
      authenticators: this.#authenticators,
    };
    const add = () => this.#client(device).addPasskey(this.#key, options);
    return this.#history.during({ person: name, device, act: 'add passkey' }, add);
  }

  openByPasskey(device: string): Promise<Outcome | undefined> {
    return this.#history.during(
      { person: this.name, device, act: 'open passkey' },
      () => this.#client(device).recoverByPasskey({ authenticators: this.#authenticators }),
      (got) => (got.kind === 'opened' ? { right: this.#isKey(got.opened.secret) } : {}),
    );
  }

  /** `passcode` names the registration that is active now, which an earlier call may have begun. */
  readonly #describeDeposit = (done: Deposited | typeof NOTHING): Line => {
    if (done.kind === 'refused')
      return { why: done.refusals.map(({ refusal }) => refusal.refused).join(' ') };
    if (done.kind !== 'deposited') return {};
    if (done.generation > this.#known.generation) this.#known = done;
    this.isDrained = false;
    return { generation: done.generation, passcode: done.note };
  };

  #isKey(secret: Uint8Array, key = this.#key): boolean {
    return Buffer.from(secret).equals(key.reveal());
  }
}

export interface Outcome {
  readonly kind: string;
}

const newCode = () => readRecoveryCode(generateRecoveryCode(systemRandom).reveal());

const idOf = ({ entry }: TestFleet): Id =>
  (entry.fleets[0] ?? fail('alarm', 'this fleet has no entry')).fleet.id;

export const NOTHING = { kind: 'nothing' } as const;
