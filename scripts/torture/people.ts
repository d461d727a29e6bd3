/**
 * The people of a torture run. Each has one backup key, and devices that work at the same time. Thieves have some
 * people's logins, but not their keys.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { waitingOf } from '../../src/backup/person/account.ts';
import {
  type Deposited,
  type Id,
  memoryMemos,
  normalisePasscode,
  PASSCODE,
  type PasskeyClient,
  type Recovered,
  Secret,
} from '../../src/client/index.ts';
import { ownerOf } from '../../src/client/open.ts';
import { fastVerify } from '../../src/host/openssl/verify.ts';
import { fail } from '../../src/protocol/base/errors.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { SoftwareAuthenticator } from '../../test/client/authenticator.ts';
import { QUICK, type TestFleet } from '../../test/e2e/fleet.ts';
import type { Chance } from '../../test/simulation/random.ts';
import type { History, Line } from './history.ts';
import type { Scene } from './scene.ts';

type Act = 'recover' | 'mistype' | 'deposit' | 'remove' | 'object' | 'open passkey' | 'announce' | 'move' | 'rest';
/** The relative frequency of each action of a device. */
type Habits = Readonly<Partial<Record<Act, number>>>;

const OWNER = { recover: 6, mistype: 1, deposit: 2, object: 2, 'open passkey': 2 } as const;
/** Only people whose login nobody else has delete their key: an empty account goes to whoever registers first. */
const ALONE = { ...OWNER, remove: 0.5 } as const;
/**
 * The kinds of people, with the habits of each device. The last kind never recovers the key, so only a new deposit
 * gives the thieves new guesses.
 */
const LIVES: readonly Readonly<Record<string, Habits>>[] = [
  { phone: OWNER, laptop: OWNER, thief: { mistype: 3, announce: 2, remove: 0.5 } },
  { phone: { ...ALONE, move: 1 }, laptop: ALONE },
  { phone: { rest: 40, deposit: 1 }, thief: { mistype: 1 }, 'second thief': { mistype: 1 } },
];
const PAUSE_MS = 1000;
/** People give up after this time and start again, which interrupts many operations. */
const PATIENCE_MS = 20_000;
/** The device with which people use the newer fleet, and their passcode there. */
const NEWER = 'newer fleet';
const MOVED = normalisePasscode('moved');
/** How often somebody tries at the end, when everything has healed. */
const TRIES = 8;
const TRY_AGAIN_MS = 3000;
/** A pass is valid for a quarter of an hour. */
const LOGIN_EVERY_MS = 240_000;

/** The client's own verification would take most of the time of this process. */
const verify = fastVerify();

export class Person {
  readonly name: string;
  readonly #scene: Scene;
  readonly #history: History;
  readonly #life: Readonly<Record<string, Habits>>;
  readonly #key = new Secret(systemRandom(32));
  readonly #devices = new Map<string, PasskeyClient>();
  /** What each device keeps from one login to the next. */
  readonly #memos = new Map<string, ReturnType<typeof memoryMemos>>();
  /** All devices of the person share this authenticator. */
  readonly #authenticators = new SoftwareAuthenticator();
  /**
   * The passcodes that the person chose, the newest last. After an interrupted deposit, an older one may be in force.
   */
  readonly #passcodes: string[] = [];
  /** The newest registration that the person was told of. */
  #known: { readonly generation: number; readonly note?: string } = { generation: 0 };

  constructor(name: string, number: number, scene: Scene, history: History) {
    this.name = name;
    this.#life = LIVES[number % LIVES.length] ?? {};
    this.#scene = scene;
    this.#history = history;
  }

  async begin(): Promise<void> {
    await this.#logIn();
    // Deposit first, or a thief could register the account before its owner.
    while ((await this.#deposit('phone'))?.kind !== 'deposited') await sleep(TRY_AGAIN_MS);
    await this.#addPasskey('phone');
  }

  async #logIn(): Promise<void> {
    const { fleet, newer, both, network, web } = this.#scene;
    const fetch = network.ofDevices(web.fetch);
    for (const [first, device] of [...Object.keys(this.#life), NEWER].entries()) {
      const memos = this.#memos.get(device) ?? memoryMemos();
      const there = device === NEWER && { entry: both, fleet: idOf(newer) };
      this.#memos.set(device, memos);
      this.#devices.set(device, await fleet.device(this.name, first, { ...there, memos, fetch, verify, patienceMs: PATIENCE_MS }));
    }
  }

  async #stayLoggedIn(signal: AbortSignal): Promise<void> {
    for (let pauseMs = LOGIN_EVERY_MS; await sleep(pauseMs, true, { signal }).catch(() => false); ) {
      // The account service may be away.
      pauseMs = await this.#logIn().then(
        () => LOGIN_EVERY_MS,
        () => TRY_AGAIN_MS,
      );
    }
  }

  /** Works until `stop`. */
  async live(chance: Chance, stop: AbortSignal): Promise<void> {
    const loop = async ([device, habits]: [string, Habits]): Promise<void> => {
      while (!stop.aborted) {
        const done = await this.#act(device, chance.weighted(habits));
        await sleep(chance.below(2 * (done === undefined ? TRY_AGAIN_MS : PAUSE_MS)));
      }
    };
    await Promise.all([this.#stayLoggedIn(stop), ...Object.entries(this.#life).map(loop)]);
  }

  /** Finishes what was interrupted, gets the key back with the passkey and the passcode, and sets a new passcode. */
  async settle(): Promise<void> {
    await this.#logIn();
    for (const device of Object.keys(this.#life)) if (!isThiefs(device)) await this.#finish(device);
    for (let tries = 0; tries < TRIES && (await this.#openByPasskey('phone'))?.kind !== 'opened'; tries += 1) await sleep(TRY_AGAIN_MS);
    await this.#recoverAtLast();
    for (let tries = 0; tries < TRIES && (await this.#deposit('phone'))?.kind !== 'deposited'; tries += 1) await sleep(TRY_AGAIN_MS);
  }

  async #recoverAtLast(): Promise<void> {
    for (let tries = 0; tries < TRIES; tries += 1) {
      for (const passcode of new Set([this.#passcode, ...this.#passcodes.toReversed().slice(0, 3)])) {
        const { kind = '' } = (await this.#recover('phone', passcode)) ?? {};
        if (['opened', 'nothing', 'locked'].includes(kind)) return;
      }
      await sleep(TRY_AGAIN_MS);
    }
  }

  /** @returns undefined after an error */
  #act(device: string, act: Act): Promise<object | undefined> {
    switch (act) {
      case 'recover':
        return this.#recover(device, this.#passcode);
      case 'mistype':
        return this.#recover(device, 'mistyped');
      case 'deposit':
        return this.#deposit(device);
      case 'announce':
        return this.#announce(device);
      case 'remove':
        return this.#remove(device);
      case 'object':
        return this.#object(device);
      case 'move':
        return this.#move(device);
      case 'open passkey':
        return this.#openByPasskey(device);
      case 'rest':
        return Promise.resolve(NOTHING);
    }
  }

  get #passcode(): string {
    return this.#known.note ?? this.#passcodes.at(-1) ?? 'none yet';
  }

  #client(device: string): PasskeyClient {
    return this.#devices.get(device) ?? fail('alarm', 'nobody has this device', { device });
  }

  #recover(device: string, passcode: string): Promise<Recovered | undefined> {
    return this.#history.during(
      { person: this.name, device, act: 'recover', passcode },
      () => this.#client(device).recover(PASSCODE, normalisePasscode(passcode)),
      (got) => ({
        ...(got.kind === 'opened' && {
          right: this.#isKey(got.opened.secret),
          confirmed: got.confirmed,
          generation: got.registration.generation,
        }),
        ...(got.kind === 'wrong' && { sure: got.sure, left: got.guessesLeft }),
      }),
    );
  }

  #deposit(device: string): Promise<Deposited | undefined> {
    const passcode = `${this.name}'s passcode ${this.#passcodes.length + 1}`;
    this.#passcodes.push(passcode);
    return this.#depositAs(device, passcode, this.#key);
  }

  /** The thief announces a key of their own, which the owner key would have to approve. */
  #announce(device: string): Promise<Deposited | undefined> {
    return this.#depositAs(device, "thief's", new Secret(systemRandom(32)));
  }

  #depositAs(device: string, passcode: string, key: Secret<Uint8Array>): Promise<Deposited | undefined> {
    return this.#history.during(
      { person: this.name, device, act: 'deposit', passcode },
      () => this.#client(device).deposit(PASSCODE, key, normalisePasscode(passcode), { ...QUICK, note: passcode }),
      this.#inForce,
    );
  }

  #remove(device: string, movedTo?: Id): Promise<Deposited | undefined> {
    const options = { policy: QUICK.policy, ...(!isThiefs(device) && { owner: ownerOf(this.#key) }), ...(movedTo && { movedTo }) };
    const remove = () => this.#client(device).remove(PASSCODE, options);
    return this.#history.during({ person: this.name, device, act: 'remove' }, remove, this.#inForce);
  }

  #finish(device: string): Promise<object | undefined> {
    const finish = async () => (await this.#client(device).finish(PASSCODE)) ?? NOTHING;
    return this.#history.during({ person: this.name, device, act: 'finish' }, finish, this.#inForce);
  }

  /** Copies the key to the newer fleet, opens it there, and deletes it here. Whoever is interrupted tries again. */
  async #move(device: string): Promise<object | undefined> {
    const to = idOf(this.#scene.newer);
    const there = this.#client(NEWER);
    const move = async () => {
      const wasThere = (await there.holds(PASSCODE)) === 'registration';
      const done = wasThere ? undefined : await there.deposit(PASSCODE, this.#key, MOVED, QUICK);
      return done === undefined || done.kind === 'deposited' ? there.recover(PASSCODE, MOVED) : done;
    };
    const moved = await this.#history.during({ person: this.name, device, act: 'move' }, move, (got) =>
      got.kind === 'opened' ? { right: this.#isKey(got.opened.secret) } : {},
    );
    return moved?.kind === 'opened' ? this.#remove(device, to) : moved;
  }

  /** Objects to what a thief announced. */
  #object(device: string): Promise<object | undefined> {
    const client = this.#client(device);
    const object = async () => {
      const [{ registration }, { events }] = await Promise.all([client.status(PASSCODE), client.events(PASSCODE)]);
      if (registration === undefined) return NOTHING;
      const ofPasscode = events.filter(({ slot }) => slot === client.slot(PASSCODE));
      const [announced] = waitingOf(ofPasscode, registration.generation);
      return announced === undefined ? NOTHING : client.cancel(PASSCODE, announced, { registration, owner: ownerOf(this.#key) });
    };
    return this.#history.during({ person: this.name, device, act: 'object' }, object);
  }

  #addPasskey(device: string): Promise<object | undefined> {
    const [id, name] = ['vault.example', this.name];
    const options = { name, relyingParty: { id, name: id }, user: { name, displayName: name }, authenticators: this.#authenticators };
    const add = () => this.#client(device).addPasskey(this.#key, options);
    return this.#history.during({ person: name, device, act: 'add passkey' }, add);
  }

  #openByPasskey(device: string): Promise<{ readonly kind: string } | undefined> {
    return this.#history.during(
      { person: this.name, device, act: 'open passkey' },
      () => this.#client(device).recoverByPasskey({ authenticators: this.#authenticators }),
      (got) => (got.kind === 'opened' ? { right: this.#isKey(got.opened.secret) } : {}),
    );
  }

  /** `passcode` names the registration that stands now, which an earlier call may have begun. */
  readonly #inForce = (done: Deposited | typeof NOTHING): Line => {
    if (done.kind === 'refused') return { why: done.refusals.map(({ refusal }) => refusal.refused).join(' ') };
    if (done.kind !== 'deposited') return {};
    if (done.generation > this.#known.generation) this.#known = done;
    return { generation: done.generation, passcode: done.note };
  };

  #isKey(secret: Uint8Array): boolean {
    return Buffer.from(secret).equals(this.#key.reveal());
  }
}

const idOf = ({ entry }: TestFleet): Id => (entry.fleets[0] ?? fail('alarm', 'this fleet has no entry')).fleet.id;

const isThiefs = (device: string): boolean => device.endsWith('thief');

const NOTHING = { kind: 'nothing' } as const;
