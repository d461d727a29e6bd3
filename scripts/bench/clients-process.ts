/**
 * Runs the clients of many accounts in one process: they log in, register once each, and recover for a given
 * time.
 */
import { multiplyWithOpenSsl } from '../../src/platform/openssl/multiply.ts';
import { type BenchClient, logIn } from './accounts.ts';
import { serve } from './child.ts';
import { type FleetAccess, fullClients } from './full-client.ts';
import { type LoadResult, load, openLoad } from './load.ts';
import { rawClients } from './raw-client.ts';

export interface ClientSetup extends FleetAccess {
  /** URL of the account service. */
  readonly accounts: string;
  readonly users: readonly string[];
  readonly raw: boolean;
  /** The positions of the nodes that clients ask. By default all. */
  readonly via?: readonly number[];
}

// Otherwise preparing the accounts would take longer than most measurements.
multiplyWithOpenSsl();

const clients: BenchClient[] = [];
const unregistered: BenchClient[] = [];

serve({
  /** Logs all accounts in. This is not measured. */
  prepare: async ({ accounts, users, raw, via, ...reach }: ClientSetup): Promise<void> => {
    const make = raw ? rawClients(reach, accounts) : fullClients(reach);
    for (const [i, user] of users.entries())
      unregistered.push(await make(await logIn(accounts, user), via?.[i % via.length] ?? i));
  },
  /** Registers the next `count` accounts, by default all. */
  register: ({ inFlight, count }: { inFlight: number; count?: number }): Promise<LoadResult> => {
    const left = unregistered.splice(0, count ?? unregistered.length);
    clients.push(...left);
    return load(inFlight, () => {
      const client = left.pop();
      return client && (() => client.register());
    });
  },
  recover: (options: LoadOptions) => again(options, (client) => client.recover()),
  arrive: ({ perSecond, durationMs }: { perSecond: number; durationMs: number }) =>
    openLoad(
      perSecond,
      durationMs,
      withIdleClient((client) => client.recover(true)),
    ),
  typed: async (options: LoadOptions): Promise<LoadResult> => {
    const latenciesMs: number[] = [];
    const loaded = await again(options, async (client) => {
      if (client.typed === undefined) throw new Error('nobody types at a raw client');
      latenciesMs.push(await client.typed());
    });
    return { ...loaded, latenciesMs };
  },
});

interface LoadOptions {
  readonly inFlight: number;
  readonly durationMs: number;
  /** Ends after this many tasks, if that comes first. */
  readonly count?: number;
}

/** Gives each account at most one client at a time: its requests would only queue at its slot. */
function withIdleClient(work: (client: BenchClient) => Promise<void>): () => Promise<void> {
  const idle = [...clients];
  return async () => {
    const client = idle.shift();
    if (client === undefined) throw new Error('there are fewer accounts than clients at work');
    await work(client).finally(() => idle.push(client));
  };
}

function again(
  { inFlight, durationMs, count = Number.POSITIVE_INFINITY }: LoadOptions,
  work: (client: BenchClient) => Promise<void>,
): Promise<LoadResult> {
  const task = withIdleClient(work);
  let begun = 0;
  return load(Math.min(inFlight, clients.length), () => (begun++ < count ? task : undefined), durationMs);
}
