/** Provides in-memory nodes behind a `fetch`, with a login that accepts anybody and a clock that tests advance. */

import {
  decodeJson,
  type Envelope,
  encodeText,
  envelope,
  type PublicOperation,
  requests,
} from '#protocol/api';
import {
  fail,
  HoldfastError,
  isoSeconds,
  NO_ID,
  propertiesOf,
  Secret,
  toBase64url,
  toHex,
  utf8,
} from '#protocol/base';
import { portableArgon2id } from '#protocol/client';
import { type Fleet, makeEntry, makeFleet } from '#protocol/fleet';
import type { Caller } from '#protocol/member';
import { accountId, clientKeyId, DEFAULT_COOLING_OFF } from '#protocol/registration';
import { hash, type Verify, verifyP256 } from '#protocol/statements';
import { type BackupAccount, openBackupAccount } from '../../account/backup-account.ts';
import type { BackupAccountOptions } from '../../account/options.ts';
import { type ConnectOptions, connect } from '../../vault/connect.ts';
import { memoryTexts } from '../../vault/device-state/versioned-json.ts';
import { payloadOf } from '../../vault/login/access-token.ts';
import { nonceFor } from '../../vault/login/id-token.ts';
import type { Fetch } from '../../vault/transport/fleet-http.ts';
import type { Vault } from '../../vault/vault.ts';
import { Coordinator, type PublicRequest } from './coordinator.ts';
import { MemoryNode, type Surroundings } from './node.ts';

/** Options of `MemoryFleet`. */
export interface MemoryFleetOptions {
  /** Number of nodes. Default 3. */
  readonly nodes?: 3 | 5 | 7;
  /** The wait after one wrong guess, after two, and so on, in milliseconds. Default: none. */
  readonly guessDelaysMs?: readonly number[];
  /**
   * The waiting times that the tenant allows, and how long after its wait an announcement expires. Default, as at
   * a node: 0 to 30 days, and an expiry of 30 days.
   */
  readonly coolingOff?: {
    readonly minSeconds?: number;
    readonly maxSeconds?: number;
    readonly expirySeconds?: number;
  };
}

interface Site {
  readonly fleet: Fleet;
  readonly nodes: readonly MemoryNode[];
}

const NAME = 'test';
const ACCESS_TOKEN_SECONDS = 900;
const LOCK_DELAY_MS = 120_000;
const YEAR_SECONDS = 365 * 86_400;

const urlOf = ({ id }: MemoryNode): string => `https://${id.slice(0, 16)}.holdfast.invalid`;

/**
 * A fleet that runs the real rules of the protocol in this process. It opens no socket and no file.
 * @example
 * const phone = await new MemoryFleet().connect('alice');
 */
export class MemoryFleet {
  readonly #options: MemoryFleetOptions;
  /** The fleet that takes new accounts comes first. */
  readonly #sites: Site[] = [];
  readonly #beganMs = Date.now();
  readonly #valid = new Set<string>();
  #advancedMs = 0;

  /**
   * Makes the keys of the nodes, which are then up.
   * @param options the number of nodes, and the delays between guesses
   * @throws `malformed` for another number of nodes than 3, 5 or 7
   */
  constructor(options: MemoryFleetOptions = {}) {
    this.#options = options;
    this.replace();
  }

  /** The time of the nodes and their devices, in milliseconds since 1970. Only `advance` moves it. */
  get nowMs(): number {
    return this.#beganMs + this.#advancedMs;
  }

  /**
   * Connects a new device.
   * @param user any name: everybody can log in
   * @param changed options of your own, such as a `policy` or the `storage` of an earlier device
   * @returns the vault of that person
   * @throws as `connect`
   * @example
   * const phone = await fleet.connect('alice');
   */
  connect(user: string, changed: Partial<ConnectOptions> = {}): Promise<Vault> {
    return connect({ ...this.optionsFor(user), ...changed });
  }

  /**
   * Opens the account of a person on a new device.
   * @param userId any name: everybody can log in
   * @param changed options of your own, such as the `storage` and `keyStore` of an earlier device
   * @returns the account. Call its `refresh` after `advance`, which triggers no timer.
   * @example
   * const laptop = fleet.openBackupAccount('alice');
   */
  openBackupAccount(userId: string, changed: Partial<BackupAccountOptions> = {}): BackupAccount {
    return openBackupAccount({ ...this.optionsFor(userId), userId, keyStore: memoryTexts(), ...changed });
  }

  /**
   * Makes the options of a new device, for an app that calls `connect` itself.
   * @param user any name: everybody can log in
   * @returns the profile, a login, an empty storage, `fetch`, the clock, an Argon2id with little memory, and a
   *   `verifyPerson` that always says yes
   * @example
   * const vault = await connect(fleet.optionsFor('alice'));
   */
  optionsFor(
    user: string,
  ): ConnectOptions & Required<Pick<BackupAccountOptions, 'fetch' | 'storage' | 'clock' | 'verifyPerson'>> {
    return {
      profile: { tenant: NAME, entry: this.#entry(), allowSimulated: true },
      login: ({ nonce }) => {
        const exp = Math.floor(this.nowMs / 1000) + ACCESS_TOKEN_SECONDS;
        return `e30.${toBase64url(utf8(JSON.stringify({ iss: NAME, sub: user, exp, cnf: { jkt: nonce } })))}.`;
      },
      storage: memoryTexts(),
      fetch: this.#fetch,
      clock: () => this.nowMs,
      verify: this.#verify,
      verifyPerson: () => true,
      argon2id: (password, salt, given) => portableArgon2id(password, salt, { ...given, memoryKiB: 64 }),
    };
  }

  /**
   * Takes nodes down. The fleet serves while most are up.
   * @param nodes their numbers, from 1
   * @throws `not-found` if the fleet has no such node
   * @example
   * fleet.stop(1, 2);
   */
  stop(...nodes: number[]): void {
    for (const number of nodes) this.#node(number).isUp = false;
  }

  /**
   * Brings nodes back. They learn what they missed at once.
   * @param nodes their numbers, from 1
   * @throws `not-found` if the fleet has no such node
   * @example
   * fleet.start(1, 2);
   */
  start(...nodes: number[]): void {
    for (const number of nodes) this.#node(number).isUp = true;
    for (const coordinator of this.#coordinators()) coordinator.catchUp();
  }

  /**
   * Lets time pass: waiting times end, and a passcode without guesses is locked after two minutes.
   * @param ms how far the fleet's clocks move
   * @throws `malformed` unless the number is 0 or more
   * @example
   * fleet.advance(7 * 86_400_000);
   */
  advance(ms: number): void {
    if (!(ms >= 0 && Number.isFinite(ms))) fail('malformed', 'expected milliseconds, 0 or more');
    this.#advancedMs += ms;
    for (const coordinator of this.#coordinators()) coordinator.doWhatIsDue();
  }

  /**
   * Begins to retire the fleet in favour of a new one. Devices that connect from now on know both.
   * @example
   * fleet.replace();
   */
  replace(): void {
    const { nodes: count = 3 } = this.#options;
    const nodes = Array.from({ length: count }, () => new MemoryNode(() => this.#surroundings(fleet)));
    const quorum = (count + 1) / 2;
    const keys = nodes.map((node) => node.keys);
    const fleet: Fleet = makeFleet(NAME, quorum, quorum, keys);
    this.#sites.unshift({ fleet, nodes });
  }

  #node(number: number): MemoryNode {
    return this.#sites[0]?.nodes[number - 1] ?? fail('not-found', `the fleet has no node ${number}`);
  }

  #coordinators(): readonly Coordinator[] {
    return this.#sites.flatMap(({ nodes }) =>
      nodes.filter(({ isUp }) => isUp).map((node) => new Coordinator(node, nodes)),
    );
  }

  #surroundings(fleet: Fleet): Surroundings {
    const moment = (steadyMs: number) => ({ wallMs: this.#beganMs + steadyMs, run: NAME, steadyMs });
    return {
      fleet,
      elsewhere: this.#sites.map((site) => site.fleet).filter((other) => other !== fleet),
      verify: this.#verify,
      trust: (...signed) => void this.#valid.add(nameOf(...signed)),
      now: moment(this.#advancedMs),
      began: moment(0),
      lockDelayMs: LOCK_DELAY_MS,
      coolingOff: { ...DEFAULT_COOLING_OFF, ...this.#options.coolingOff },
      tenantKeys: [],
      guessDelaysMs: this.#options.guessDelaysMs ?? [],
    };
  }

  /**
   * Verifies signatures with a cache. All parties check the same ones, which in JavaScript would take most of a
   * test's time.
   */
  readonly #verify: Verify = (...signed) => {
    const name = nameOf(...signed);
    if (!this.#valid.has(name) && verifyP256(...signed)) this.#valid.add(name);
    return this.#valid.has(name);
  };

  #entry(): string {
    const since = isoSeconds(this.#beganMs);
    const fleets = this.#sites.map(({ fleet: { id, quorum, threshold }, nodes }, age) => ({
      state: age === 0 ? ('active' as const) : ('retiring' as const),
      since,
      id,
      quorum,
      threshold,
      nodes: nodes.map((node, i) => ({
        id: node.id,
        name: `node-${i + 1}`,
        region: NAME,
        operator: NAME,
        identityKey: toBase64url(node.keys.identityKey),
        sealingKey: toBase64url(node.keys.sealingKey),
        token: { model: 'memory', class: 'device' as const, simulated: true },
        url: urlOf(node),
      })),
      measurements: [],
      evidence: [],
    }));
    const valid = { validFrom: since, validUntil: isoSeconds(this.nowMs + YEAR_SECONDS * 1000) };
    return makeEntry({ namespace: NAME, sequence: 1, previous: NO_ID, ...valid, fleets }).line;
  }

  readonly #fetch: Fetch = async (url, init) => {
    const [origin, op] = url.split('/v1/') as [string, PublicOperation];
    const isAsked = (node: MemoryNode) => node.isUp && urlOf(node) === origin;
    const nodes = this.#sites.find((site) => site.nodes.some(isAsked))?.nodes ?? [];
    const node = nodes.find(isAsked);
    if (node === undefined) throw new TypeError('the node is down');
    try {
      const read = decodeJson<object>(requests[op], JSON.parse(String(init.body)), 'the body');
      const body = { ...read, op } as PublicRequest;
      const outcome = new Coordinator(node, nodes).serve(body, this.#caller(init, body));
      return new Response(encodeText(envelope, outcome as Envelope));
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      const { code, message, evidence } = error;
      return new Response(JSON.stringify({ error: { code, message, evidence, next: '' } }), { status: 400 });
    }
  };

  #caller({ headers }: RequestInit, { method, clientKey }: PublicRequest): Caller {
    const accessToken = new Headers(headers).get('authorization')?.replace('Bearer ', '') ?? '';
    const { sub, exp, cnf } = payloadOf(accessToken);
    if (!(Number(exp) * 1000 > this.nowMs) || propertiesOf(cnf)['jkt'] !== nonceFor(clientKey))
      fail('pass-refused', 'the access token has expired, or is for another device');
    const place = { tenant: NAME, account: accountId(NAME, NAME, String(sub)), method };
    return { place, clientKey, clientKeyId: clientKeyId(clientKey), accessToken: new Secret(accessToken) };
  }
}

const nameOf = (...[publicKey, bytes, signature]: Parameters<Verify>): string =>
  `${toHex(publicKey)} ${hash(bytes)} ${toHex(signature)}`;
