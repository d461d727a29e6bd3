/** Proofs: an active registration and a lock, and how the client's machines read them. */

import { verifyLock, verifyProvenRegistration } from '../../src/protocol/quorum/proofs.ts';
import type { ProvenRegistration } from '../../src/protocol/quorum/record.ts';
import { parseRegistration } from '../../src/protocol/registration/registration.ts';
import { verifyP256 } from '../../src/protocol/registration/unlock.ts';
import type { Message, MessageType } from '../../src/protocol/statements/message.ts';
import { keyId, type Signed, signMessage } from '../../src/protocol/statements/signed.ts';
import { run, spell, type Vectors } from './cases.ts';
import { sampleRegistration } from './registrations.ts';
import { FLEET, FLEET_GIVEN, IDENTITIES, keyPair } from './samples.ts';

const READER = { fleet: FLEET, verify: verifyP256 };
export const SEQUENCE = 0x2_0000_0005n;

/** Signs a statement of node i, from 1. */
export function sayAs<T extends MessageType>(
  i: number,
  type: T,
  fields: Omit<Message<T>, 'fleet' | 'signer'>,
): Signed {
  const node = IDENTITIES[i - 1] as (typeof IDENTITIES)[number];
  return signMessage(
    type,
    { ...fields, fleet: FLEET.id, signer: node.id } as unknown as Message<T>,
    node.sign,
  );
}

/** The form of a signed statement in JSON. */
export const spelled = ({ bytes, signature }: Signed) => ({ signed: bytes, signature });

/** Returns the sample registration with the proof that it is active. */
export async function sampleStanding(): Promise<ProvenRegistration> {
  const { registration, sign } = await sampleRegistration();
  const { slot, generation, digest, core } = parseRegistration(registration, FLEET);
  const about = { slot, generation, digest };
  const votes = [1, 2, 3].map((i) => sayAs(i, 'node/register-vote', { ...about, sequence: SEQUENCE }));
  const activation = signMessage(
    'unlock/activate',
    { ...about, fleet: FLEET.id, signer: keyId(core.unlockKey) },
    sign,
  );
  return { registration, votes, activation };
}

export async function standings(): Promise<Vectors> {
  const good = await sampleStanding();
  const { slot, generation, digest } = parseRegistration(good.registration, FLEET);
  const [one, two, three] = good.votes as [Signed, Signed, Signed];
  const thief = keyPair('thief');
  const stolen = signMessage(
    'unlock/activate',
    { slot, generation, digest, fleet: FLEET.id, signer: thief.id },
    thief.sign,
  );
  const vote = (i: number, changed: object) =>
    sayAs(i, 'node/register-vote', { slot, generation, digest, sequence: SEQUENCE, ...changed });
  const all: readonly (readonly [string, Partial<ProvenRegistration>])[] = [
    ['votes of a quorum, activated by the unlock key', {}],
    ['two votes', { votes: [one, two] }],
    ['one node votes twice', { votes: [one, two, two] }],
    ['a vote for another generation', { votes: [one, two, vote(3, { generation: generation + 1 })] }],
    ['a vote that another node signed', { votes: [one, two, { ...three, signature: two.signature }] }],
    ['activated by another key', { activation: stolen }],
  ];
  return {
    about: 'Whether a registration is active ("Status").',
    cases: await Promise.all(
      all.map(([name, changed]) => {
        const activeRegistration = { ...good, ...changed };
        const { registration, votes, activation } = activeRegistration;
        const given = {
          fleet: FLEET_GIVEN,
          standing: { registration, votes: votes.map(spelled), activation: spelled(activation) },
        };
        return run(name, given, () => {
          verifyProvenRegistration(READER, activeRegistration);
          return { slot, generation, digest };
        });
      }),
    ),
  };
}

export async function locks(): Promise<Vectors> {
  const { slot, generation, digest } = parseRegistration((await sampleStanding()).registration, FLEET);
  const counters = { cleared: 0, tried: 10 };
  const state = (i: number, changed: Partial<typeof counters> = {}) =>
    sayAs(i, 'node/lock-statement', {
      slot,
      generation,
      digest,
      ...counters,
      ...changed,
      sequence: SEQUENCE,
    });
  const all: readonly (readonly [string, readonly Signed[]])[] = [
    ['a quorum states the same counters', [1, 2, 3].map((i) => state(i))],
    ['two nodes state it', [state(1), state(2)]],
    ['one of three knows of a later success', [state(1), state(2), state(3, { cleared: 10, tried: 20 })]],
  ];
  return {
    about: 'Whether statements are a lock\'s certificate ("Locked").',
    cases: await Promise.all(
      all.map(([name, votes]) =>
        run(name, { fleet: FLEET_GIVEN, lock: votes.map(spelled) }, () => {
          const { statements: _, ...lock } = verifyLock(READER, votes);
          return spell(lock);
        }),
      ),
    ),
  };
}
