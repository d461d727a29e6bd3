/** The core as the rest of the server uses it: the operations of the socket behind their ports. */

import { fail, Secret } from '#protocol/base';
import type { ServedBundle } from '../../core/fleet/bundle-check.ts';
import type { AccessTokenVerifier } from '../../core/login/access-token.ts';
import { encodeCaller, toPeerRequest } from '../../core/login/request-codec.ts';
import type { CorePort, MemberHealth, NoticesPort, OwnMember } from '../../core/ports.ts';
import type { Call, Result } from '../../core/socket/channel.ts';
import type { CoreOperations } from '../../core/socket/protocol.ts';
import type { Tables } from '../../core/store/tables.ts';
import { systemTimer } from '../../core/timers.ts';
import type { PublicationPort } from '../http/ports.ts';
import type { PeerDependencies } from '../peers/routes.ts';
import type { CoreChannel } from './connect.ts';

type CoreCall = Call<CoreOperations>;
type CoreHealth = Result<CoreOperations, 'health'>;

/**
 * Time limit for the core's health report. `/ready` and the metrics must answer even if the core hangs. After
 * this time its token counts as unavailable.
 */
const HEALTH_MS = 5_000;

export class CoreClient implements CorePort {
  readonly member: OwnMember;
  readonly forward: PeerDependencies['forward'];
  readonly accessTokens: AccessTokenVerifier;
  readonly notices: NoticesPort;
  readonly publication: PublicationPort;
  /** What the core reported at the last call of `health`. */
  latest: CoreHealth;
  requests = 0;
  readonly #call: CoreCall;
  readonly #tables: Pick<Tables, 'isCurrent' | 'isFull'>;
  #healthCall: Promise<CoreHealth | undefined> | undefined;

  /** @param served and `health` are the core's first answers */
  constructor(
    channel: CoreChannel,
    tables: Pick<Tables, 'isCurrent' | 'isFull'>,
    served: ServedBundle | undefined,
    health: CoreHealth,
  ) {
    const { call } = channel;
    this.#call = call;
    this.#tables = tables;
    this.latest = health;
    // Refuse calls if a standby host may have taken over the store, because the core would answer from a
    // stale cache.
    const ifCurrent = async <T>(send: () => Promise<T>): Promise<T> =>
      tables.isCurrent ? send() : fail('store-unavailable', 'the database of the store does not answer');
    this.member = memberOver((op, body) => {
      if (op === 'ask') this.requests += 1;
      return ifCurrent(() => call(op, body));
    });
    this.forward = (op, json) => {
      if (op === 'ask') this.requests += 1;
      return ifCurrent(() => channel.forward(op, json));
    };
    this.publication = publicationOver(call, served);
    this.accessTokens = {
      check: async (accessToken, method, clientKey) => ({
        ...(await call('login', { accessToken, method, clientKey })),
        clientKey,
        accessToken: new Secret(accessToken),
      }),
    };
    this.notices = {
      next: (tenant, limit) => call('notices', { tenant, limit }),
      remove: (tenant, numbers, isLost) => call('removeNotices', { tenant, numbers, isLost }),
    };
  }

  readonly start: CorePort['start'] = (isHealing) => this.#call('start', { isHealing });
  readonly healed: CorePort['healed'] = () => this.#call('healed', undefined);
  readonly restored: CorePort['restored'] = () => this.#call('restored', undefined);
  readonly imported: CorePort['imported'] = () => this.#call('imported', undefined);
  readonly sequences: CorePort['sequences'] = () => this.#call('sequences', undefined);
  readonly cursor: CorePort['cursor'] = (peer) => this.#call('cursor', peer);
  readonly keepCursor: CorePort['keepCursor'] = (peer, cursor) => this.#call('keepCursor', { peer, cursor });

  async health(): Promise<MemberHealth> {
    // Anybody may ask for `/ready`, so callers share one call. Once it is overdue, nobody waits for it.
    this.#healthCall ??= new Promise((resolve, reject) => {
      const cancel = systemTimer(HEALTH_MS, () => resolve(undefined));
      const end = (): void => {
        cancel();
        this.#healthCall = undefined;
      };
      this.#call('health', undefined).finally(end).then(resolve, reject);
    });
    const fresh = await this.#healthCall;
    this.latest = fresh ?? { ...this.latest, token: { ...this.latest.token, state: 'away' } };
    return { ...this.latest.member, store: this.#tables.isCurrent, isFull: this.#tables.isFull };
  }
}

function memberOver(call: CoreCall): OwnMember {
  return {
    ask: (request) => call('ask', toPeerRequest(request)),
    cancel: (place, cancelled) => call('cancel', { place, cancelled }),
    events: (request) => call('events', encodeCaller(request)),
    learn: (proof) => call('learn', proof),
    teach: async (proof) => void (await call('learn', proof)),
    proofOf: (slot) => call('proof', slot),
    changes: (after, limit, brief) => call('changes', { after, limit, ...(brief && { brief }) }),
    lacking: (summaries) => call('lacking', summaries),
    counters: (hello, page) => call('counters', { hello, page }),
    inventory: (after, limit) => call('inventory', { limit, ...(after && { after }) }),
  };
}

function publicationOver(call: CoreCall, first: ServedBundle | undefined): PublicationPort {
  let served = first;
  return {
    get served() {
      return served;
    },
    offer: async (text) => {
      const taken = await call('offerBundle', text);
      served = taken ?? served;
      return taken !== undefined;
    },
    signEntry: (candidate) => call('signEntry', candidate),
    live: (nonce) => call('live', nonce),
  };
}
