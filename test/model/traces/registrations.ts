/** The steps of registrations.pml, taken by real members. */
import { isRefusal } from '../../../src/protocol/quorum/requests.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import type { Signed } from '../../../src/protocol/statements/signed.ts';
import { bits, type Observed, POSITIONS, type Position, QUORUMS, Walk } from './walk.ts';

const isNew = (vote: Signed | undefined) =>
  vote !== undefined && decodeMessage('node/register-vote', vote.bytes).generation === 2;

export class Registrations extends Walk {
  readonly #earlier = this.bench.deal(1);
  readonly #rivals = ['FIRST', 'SECOND'].map((name) => ({
    name,
    deal: this.bench.deal(2),
    votes: new Map<number, Signed>(),
  }));

  constructor(seed: number) {
    super(seed);
    this.bench.activateEverywhere(this.#earlier);
  }

  protected async act(at: Position): Promise<readonly string[]> {
    const { bench, chance } = this;
    const { name, deal, votes } = chance.pick(this.#rivals);
    switch (chance.weighted({ vote: 4, activate: 4, rejoin: 2, steal: 2 })) {
      case 'vote': {
        const reply = bench.members[at].handle(bench.register(deal, bench.replacing(deal, this.#earlier)));
        if (!isRefusal(reply)) votes.set(at, reply);
        return [`VOTES(${name})`];
      }
      case 'activate': {
        const voters = chance.pick(QUORUMS);
        const certificate = voters.flatMap((voter) => votes.get(voter) ?? []);
        if (certificate.length < voters.length) return [];
        bench.members[at].handle({ op: 'activate', activeRegistration: bench.activated(deal, certificate) });
        return [`ACTIVATES(${name}, ${voters.join(', ')})`];
      }
      case 'rejoin':
        await this.hosts[at].turn(POSITIONS);
        return ['REJOINS'];
      case 'steal':
        return this.steal();
    }
  }

  protected observe(): Observed {
    const state: Observed = Object.fromEntries(
      this.#rivals.map(({ name, votes }) => [`voted[${name}]`, bits([...votes.keys()])]),
    );
    for (const [at, { member, token }] of this.hosts.entries()) {
      const { activeRegistration, registerVote } = member.records.get(this.#earlier.registration.slot) ?? {};
      state[`members[${at}].voted`] = isNew(registerVote);
      state[`members[${at}].inForce`] =
        1 +
        this.#rivals.findIndex(({ deal }) => deal.registration.bytes === activeRegistration?.registration);
      state[`members[${at}].asks`] = member.membership === 'none';
      state[`members[${at}].seen`] = bits(
        POSITIONS.filter((voter) => isNew(member.memory.get(this.bench.members[voter].key.id))),
      );
      state[`quarantined[${at}]`] = token.quarantined;
    }
    return state;
  }
}
