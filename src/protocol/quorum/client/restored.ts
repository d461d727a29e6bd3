/** Finds out whether the fleet was restored from a snapshot, and of which time (docs/spec/restore.md, "The notice"). */
import type { Id } from '../../base/bytes.ts';
import type { Message } from '../../statements/message.ts';
import { type Signed, tryVerify } from '../../statements/signed.ts';
import { verifyNodeStatement, weakQuorum } from '../certificate.ts';
import type { SiteToken } from '../restore-order.ts';
import { send, signQuery } from './calls.ts';
import { type Client, type ClientMachine, switchCoordinator } from './effects.ts';
import type { FromSnapshot } from './status.ts';

type Statement = Message<'node/restored'>;

export interface Restore {
  readonly tokens: readonly SiteToken[];
  readonly snapshot: FromSnapshot;
}

export const isSameRestore = (first: Pick<Restore, 'tokens'>, other: Pick<Restore, 'tokens'>): boolean =>
  JSON.stringify(first.tokens) === JSON.stringify(other.tokens);

/** @returns undefined unless a member has signed it */
export function readRestored({ fleet, verify }: Client, signed: Signed | undefined): Statement | undefined {
  return signed && tryVerify(() => verifyNodeStatement('node/restored', signed, fleet, verify));
}

/**
 * Asks through further nodes until more of them state the restore than may lie. (Attack: a coordinator invents one,
 * and the owner spends guesses on earlier passcodes.)
 */
export function* confirmRestore(client: Client, claim: Statement): ClientMachine<Restore | undefined> {
  const takenBySigner = new Map<Id, number>([[claim.signer, claim.taken]]);
  const isConfirmed = (): boolean => takenBySigner.size >= weakQuorum(client.fleet);
  // Nodes that survived have seen no snapshot.
  const knownTimes = (): number[] => [...new Set(takenBySigner.values())].filter((seconds) => seconds > 0);
  for (let tries = 0; tries < client.fleet.nodes.length; tries += 1) {
    if (isConfirmed() && knownTimes().length > 0) break;
    yield* switchCoordinator();
    const { restored } = yield* send(yield* signQuery(client, 'status'));
    const statement = readRestored(client, restored);
    if (statement && isSameRestore(statement, claim)) takenBySigner.set(statement.signer, statement.taken);
  }
  if (!isConfirmed()) return undefined;
  const [seconds, ...others] = knownTimes();
  const isDated = seconds !== undefined && others.length === 0;
  return { tokens: claim.tokens, snapshot: isDated ? { takenMs: 1000 * seconds } : {} };
}
