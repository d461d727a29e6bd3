/**
 * Measures a whole fleet under load: registrations and recoveries per second through the public interface,
 * compared with what the tokens alone can do, and where the time goes. It measures the tokens
 * (token-ceiling.ts) before and after, because other programs use the machine too.
 */
import { readFileSync } from 'node:fs';
import { POOL_DEFAULTS } from '../../src/hsm/pkcs11/token.ts';
import { Child } from './child.ts';
import type { ClientSetup } from './clients-process.ts';
import { DevelopmentFleet, type Totals } from './development-fleet.ts';
import { type LoadResult, requireAllDone } from './load.ts';
import { cpuSeconds } from './proc.ts';
import { logProgress, percentile, report, round } from './report.ts';
import { moduleAt } from './slow-hsm.ts';
import { type Ceiling, tokenCeiling } from './token-ceiling.ts';

export interface FleetLoad {
  readonly nodes: number;
  readonly accounts: number;
  readonly inFlight: number;
  readonly durationMs: number;
  /** How long the nodes recover before anything is timed: they open connections and compile code. */
  readonly warmUpMs: number;
  readonly ceilingMs: number;
  /** Use raw clients, which cost almost no CPU (raw-client.ts), instead of the real client. */
  readonly raw: boolean;
  /** Whether people share a few connections. By default each comes with a new one. */
  readonly reusesConnections?: boolean;
  /** Additional delay of the tokens compared with SoftHSM, in milliseconds. */
  readonly deviceMs: number;
  /** `tokenSessions` of the nodes, and of the ceiling. By default that of the configuration. */
  readonly sessions?: number | undefined;
  readonly profileInto?: string | undefined;
  /** A built program that runs the nodes, in place of the sources. */
  readonly main?: string | undefined;
}

/** For each account that recovers. With fewer, the registrations would end before they reach their rate. */
const NEWCOMERS = 3;

interface Phase {
  readonly loaded: LoadResult;
  readonly cpu: { readonly nodes: number; readonly clients: number; readonly accounts: number };
  /** What the average node counted. */
  readonly totals: Totals;
  readonly objectsMade: number;
}

/** @returns what the fleet did in a second @throws if any request failed */
export async function fleetRecoveries(
  options: FleetLoad,
): Promise<{ registrations: number; recoveries: number }> {
  const { nodes, accounts, inFlight, durationMs, warmUpMs, ceilingMs, raw, deviceMs, profileInto } = options;
  const { sessions = POOL_DEFAULTS.workers } = options;
  await using at = await DevelopmentFleet.make(
    nodes,
    moduleAt(deviceMs),
    { tokenSessions: sessions },
    options.main,
  );
  const before = await tokenCeiling(at, ceilingMs, sessions);
  await at.up(profileInto);
  const clients = Child.start(new URL('./clients-process.ts', import.meta.url));
  const people = (1 + NEWCOMERS) * accounts;
  logProgress(`${people} people prepare`);
  await clients.call('prepare', clientSetupOf(at, { ...options, accounts: people }));
  logProgress(`${accounts} of them warm the nodes up`);
  requireAllDone(await clients.call('register', { inFlight, count: accounts }));
  await clients.call('recover', { inFlight, durationMs: warmUpMs });
  logProgress(`they recover, ${durationMs / 1000} s`);
  const recovering = await measured(at, clients, 'recover', { inFlight, durationMs });
  const residentMiB = at.residentMiB();
  logProgress('the others register');
  const registering = await measured(at, clients, 'register', { inFlight });
  await clients.end();
  await at.down();
  const after = await tokenCeiling(at, ceilingMs, sessions);
  const ceiling = {
    perSecond: (before.perSecond + after.perSecond) / 2,
    cpuMsEach: (before.cpuMsEach + after.cpuMsEach) / 2,
  };
  const connections = options.reusesConnections ? 'reused' : 'new';
  const common = {
    nodes,
    connections,
    clients: raw ? 'raw' : 'full',
    inFlight,
    accounts,
    deviceMs,
    sessions,
  };
  report('fleet-registrations', { ...common, ...figuresOf(registering, ceiling, 'registrations') });
  report('fleet-recoveries', { ...common, ...figuresOf(recovering, ceiling, 'recoveries'), residentMiB });
  for (const { loaded } of [registering, recovering]) requireAllDone(loaded);
  const rateOf = ({ loaded }: Phase) => loaded.done / loaded.seconds;
  return { registrations: rateOf(registering), recoveries: rateOf(recovering) };
}

export function clientSetupOf(
  { profile }: DevelopmentFleet,
  { accounts, inFlight, raw, reusesConnections }: FleetLoad,
): ClientSetup {
  return {
    entryLine: readFileSync(profile.entryFile, 'utf8'),
    authority: readFileSync(profile.caFile, 'utf8'),
    tenant: profile.tenant,
    accounts: profile.accounts,
    connections: reusesConnections ? inFlight : 'new',
    users: Array.from({ length: accounts }, (_, i) => `person-${i}`),
    raw,
  };
}

async function measured(
  at: DevelopmentFleet,
  clients: Child,
  call: string,
  argument: object,
): Promise<Phase> {
  const before = await at.totals();
  const spent = at.spent();
  const clientsSpent = cpuSeconds(clients.pid);
  const objects = at.watchObjects();
  const loaded = await clients.call<LoadResult>(call, argument);
  const after = at.spent();
  const made = objects.made();
  const { commits, rowBytes, feedBytes } = await at.totals();
  return {
    loaded,
    cpu: {
      nodes: after.nodes - spent.nodes,
      accounts: after.accounts - spent.accounts,
      clients: cpuSeconds(clients.pid) - clientsSpent,
    },
    totals: {
      commits: commits - before.commits,
      rowBytes: rowBytes - before.rowBytes,
      feedBytes: feedBytes - before.feedBytes,
    },
    objectsMade: made,
  };
}

function figuresOf({ loaded, cpu, totals, objectsMade }: Phase, ceiling: Ceiling, what: string): object {
  const { done, seconds, latenciesMs, failed } = loaded;
  const perSecond = done / seconds;
  return {
    [`${what}PerSecond`]: round(perSecond),
    ofCeiling: round(perSecond / ceiling.perSecond),
    cpuOfCeiling: round((ceiling.cpuMsEach * done) / (1000 * cpu.nodes)),
    p50Ms: percentile(latenciesMs, 0.5),
    p99Ms: percentile(latenciesMs, 0.99),
    [what]: done,
    seconds: round(seconds),
    failed: Object.values(failed).reduce((sum, count) => sum + count, 0),
    cpuSeconds: { nodes: round(cpu.nodes), clients: round(cpu.clients), accounts: round(cpu.accounts) },
    nodeCpuMsEach: round((1000 * cpu.nodes) / done),
    clientCpuMsEach: round((1000 * cpu.clients) / done),
    commitsEach: round(totals.commits / done),
    tokenObjectsPerCommit: round(objectsMade / totals.commits),
    rowKBEach: round(totals.rowBytes / 1000 / done),
    feedKBEach: round(totals.feedBytes / 1000 / done),
  };
}
