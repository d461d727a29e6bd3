/**
 * Measures how many recoveries per second the tokens of a fleet can do at most, on this machine and at this
 * moment. It is the reference for the whole fleet. It makes the PKCS#11 calls of one recovery at every node,
 * in as many processes as the fleet has nodes, with enough calls at the same time for group commit. The work
 * of a recovery at each node is: commit, sign the vote; open the share, evaluate, sign the answer; commit,
 * sign the acknowledgement of the confirmation. A real recovery also signs a status, which counts as the
 * fleet's cost.
 */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PASSCODE } from '#protocol/registration';
import { nativeArgon2id } from '../../src/client/platforms/node/argon2id.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { POOL_DEFAULTS } from '../../src/hsm/pkcs11/token.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { dealRegistration } from '../../src/protocol/device/make-registration.ts';
import { blindInput } from '../../src/protocol/device/open-secret.ts';
import { KDF_MIN } from '../../src/protocol/registration/kdf.ts';
import { coreOf, parseRegistration, shareContext } from '../../src/protocol/registration/registration.ts';
import { accountId } from '../../src/protocol/registration/slot.ts';
import { BENCH_POLICY } from './accounts.ts';
import { Child } from './child.ts';
import { temporaryFolder } from './cleanup.ts';
import type { DevelopmentFleet } from './development-fleet.ts';
import type { LoadResult } from './load.ts';
import { cpuSeconds } from './proc.ts';
import { logProgress, percentile, report, round } from './report.ts';
import { configure } from './softhsm.ts';
import type { TokenWork } from './token-ceiling-process.ts';

const IN_FLIGHT = 64;

export interface Ceiling {
  readonly perSecond: number;
  /** CPU time of all token processes for one recovery, in milliseconds. */
  readonly cpuMsEach: number;
}

/**
 * @param at a stopped fleet. Copies of its tokens are used: a node does not start if its token counted
 * without it.
 */
export async function tokenCeiling(
  at: DevelopmentFleet,
  durationMs: number,
  sessions = POOL_DEFAULTS.workers,
): Promise<Ceiling> {
  const inFlight = IN_FLIGHT;
  const size = at.fleet.nodes.length;
  logProgress(`the ceiling of ${size} tokens, ${round(durationMs / 1000)} s`);
  const work = await workOf(at);
  const copies = temporaryFolder();
  const children = at.layout.nodes.map(({ name, folder, environment }) => {
    const copy = join(copies.folder, name);
    cpSync(join(folder, 'tokens'), join(copy, 'tokens'), { recursive: true });
    return Child.start(new URL('./token-ceiling-process.ts', import.meta.url), {
      ...environment,
      SOFTHSM2_CONF: configure(copy),
    });
  });
  try {
    await Promise.all(children.map((child, i) => child.call('open', { ...work[i], sessions })));
    const spent = () => children.reduce((sum, { pid }) => sum + cpuSeconds(pid), 0);
    // Warm up: connect and compile code.
    await Promise.all(
      children.map((child) => child.call<LoadResult>('run', { inFlight, durationMs: durationMs / 4 })),
    );
    const spentBefore = spent();
    const loads = await Promise.all(
      children.map((child) => child.call<LoadResult>('run', { inFlight, durationMs })),
    );
    const cpuMsEach =
      (1000 * (spent() - spentBefore) * size) / loads.reduce((sum, { done }) => sum + done, 0);
    const failed = loads.flatMap((one) => Object.keys(one.failed));
    if (failed.length > 0) throw new Error(`the token refused: ${failed.join(', ')}`);
    await Promise.all(children.map((child) => child.call('close', undefined)));
    // Every recovery costs each node this much, so the fleet does as many per second as one node does while
    // all of them work.
    const rates = loads.map(({ done, seconds }) => done / seconds);
    const perSecond = rates.reduce((sum, rate) => sum + rate, 0) / size;
    const latencies = loads.flatMap(({ latenciesMs }) => latenciesMs);
    report('token-ceiling', {
      nodes: size,
      recoveriesPerSecond: round(perSecond),
      slowestToken: round(Math.min(...rates)),
      cpuMsEach: round(cpuMsEach),
      p50Ms: percentile(latencies, 0.5),
      p99Ms: percentile(latencies, 0.99),
      inFlight,
      seconds: round(durationMs / 1000),
    });
    return { perSecond, cpuMsEach };
  } finally {
    await Promise.all(children.map((child) => child.end()));
    await copies.remove();
  }
}

/** Makes a share that each token can open, sealed by a client. */
async function workOf({
  fleet: { fleet },
  module,
  layout,
  profile,
}: DevelopmentFleet): Promise<Omit<TokenWork, 'sessions'>[]> {
  const place = {
    tenant: profile.tenant,
    account: accountId(fleet.namespace, profile.accounts, 'ceiling'),
    method: PASSCODE,
  };
  const input = normalisePasscode('271828');
  const deposit = { secret: new Secret(systemRandom(32)), input, policy: BENCH_POLICY, kdf: KDF_MIN };
  const dealt = await dealRegistration(fleet, place, 1, deposit, {
    random: systemRandom,
    argon2id: nativeArgon2id,
  });
  const registration = parseRegistration(dealt.registration, fleet);
  const { element } = blindInput(input, systemRandom);
  return layout.nodes.map(({ name, folder }, i) => {
    const [sealed, node, publicShare] = [
      registration.shares[i],
      fleet.nodes[i],
      registration.core.publicShares[i],
    ];
    if (sealed === undefined || 'hash' in sealed || node === undefined || publicShare === undefined)
      throw new Error('a node without a share');
    return {
      module,
      label: name,
      pin: readFileSync(join(folder, 'pin'), 'utf8').trim(),
      sealed,
      context: shareContext(fleet, node, sealed.ephemeralKey, coreOf(registration)),
      publicShare,
      element,
    };
  });
}
