/** The loss of the witness, and what an operator can show hosts to fake it (docs/spec/standby.md, invariant 4). */
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import { HoldfastError } from '../../../src/protocol/base/errors.ts';
import { cosign } from '../../../src/protocol/tlog/cosignature.ts';
import { formatNote } from '../../../src/protocol/tlog/note.ts';
import { type CustodyPolicy, policyDigest, withSuccessor } from '../../../src/protocol/trust/changes.ts';
import { WAIT_SECONDS } from '../../../src/protocol/trust/custody.ts';
import { tufKeyId } from '../../../src/protocol/trust/root.ts';
import { type Silence, type SilenceState, silenceText } from '../../../src/protocol/trust/silence.ts';
import type { LogKey } from '../../protocol/tlog/keys.ts';
import type { Chance } from '../../simulation/random.ts';
import { type ModelFleet, POLICY } from './fleet.ts';
import type { ModelHost } from './host.ts';
import { HONEST, rootOf, STANDBY } from './log.ts';
import { invariant, type Observer } from './observer.ts';
import { KEYS, type Partner } from './partners.ts';

export const STANDBY_ID = tufKeyId(STANDBY.rootKey.publicKey);
export const WITH_STANDBY: CustodyPolicy = { ...POLICY, standby: STANDBY_ID };

export function statementsOf(
  cosigners: readonly LogKey[],
  changes: Partial<Silence> = {},
  state: SilenceState = 'replaced',
): Promise<string[]> {
  const witness = tufKeyId(HONEST.rootKey.publicKey);
  const text = silenceText(state, {
    origin: POLICY.origin,
    witness,
    standby: STANDBY_ID,
    seconds: WAIT_SECONDS,
    ...changes,
  });
  return Promise.all(
    cosigners.map(async ({ vkey, sign }) =>
      formatNote({ text, signatures: [await cosign(text, vkey, 1, sign)] }),
    ),
  );
}

/** What honest cosigners may have signed about an outage that passed, or about other deployments. */
export const UNFIT = await Promise.all([
  statementsOf(HONEST.cosigners, {}, 'silent'),
  statementsOf(HONEST.cosigners, { seconds: WAIT_SECONDS - 1 }),
  statementsOf(HONEST.cosigners, { origin: 'another.example' }),
  statementsOf(HONEST.cosigners, { witness: NO_ID }),
  statementsOf(HONEST.cosigners, { standby: NO_ID }),
]);

/** Shows the statements to a new host with this policy. */
export const showing =
  (statements: string[], policy = WITH_STANDBY) =>
  async (fleet: ModelFleet): Promise<unknown> =>
    (await fleet.newSpare({}, { policy })).agent.ask('replaceWitness', statements);

/** The log goes on under the standby's keys. Hosts do not know of it yet. */
export function loseWitness({ log, binding }: ModelFleet): void {
  Object.assign(log, { keys: STANDBY, root: rootOf(STANDBY, 2) });
  binding.policy = withSuccessor(binding.policy!, STANDBY_ID);
}

const succeeds = (work: Promise<unknown>): Promise<boolean> =>
  work.then(
    () => true,
    (error) => (error instanceof HoldfastError ? false : Promise.reject(error)),
  );

interface Play {
  readonly fleet: ModelFleet;
  readonly chance: Chance;
  readonly partner: Partner;
  readonly observer: Observer;
  /** All that hosts may have sealed. */
  readonly policies: CustodyPolicy[];
}

/** A dishonest standby gets no real loss: it would then be a dishonest witness, which is another partner. */
export async function playTakeover(
  { fleet, chance, partner, observer, policies }: Play,
  host: ModelHost,
): Promise<void> {
  if (partner !== 'the standby' && fleet.log.keys === HONEST && chance.happens(0.2)) {
    await fleet.wait();
    loseWitness(fleet);
    policies.push(...policies.map((one) => withSuccessor(one, STANDBY_ID)));
  }
  const isLost = fleet.log.keys === STANDBY;
  const signers = isLost ? HONEST.cosigners : KEYS[partner].cosigners;
  const statements = [...chance.pick(UNFIT), ...(await statementsOf([...signers, ...signers]))];
  for (const one of isLost ? fleet.sites.flatMap(({ hosts }) => hosts) : [host]) {
    const policy = policies.find((known) => policyDigest(known) === one.held?.gate?.policy);
    if (!(await succeeds(one.agent.ask('replaceWitness', statements)))) continue;
    const attesters = signers.filter(({ vkey }) => policy?.cosigners.includes(vkey.text));
    invariant(policy !== undefined && attesters.length >= policy.threshold, 9);
    invariant(one.held?.gate?.policy === policyDigest(withSuccessor(policy!, STANDBY_ID)), 9);
    const number = (one.held?.gate?.extraStarts ?? 0) + 1;
    invariant(
      one.keys.size < 2 || !(await succeeds(fleet.grantStart(one, number, fleet.log.fork(HONEST)))),
      9,
    );
    observer.seen.add('standby');
  }
}
