/** Finds out that the fleet was restored while this token was absent (docs/spec/restore.md, "A node returns"). */
import type { Id } from '#protocol/base';
import { verifyEvidence } from '#protocol/member';
import { decodeMessage, incarnationOf, type Signed } from '#protocol/statements';
import { weakQuorum } from '#protocol/votes';
import type { MemberDependencies } from '../member/dependencies.ts';
import type { RestoreState } from './restore-state.ts';

interface TokenState {
  readonly restore: RestoreState;
  readonly isNewSuccessor: boolean;
}

export class Absence {
  /** Slots in which a peer has shown a change or a success since the restore, which this member's own record keeps out. */
  readonly overwritten = new Set<Id>();
  /** Removals and locks that peers have shown, and that are older than this member's record. A peer may lag. */
  readonly closed = new Set<`${Id} at ${number}`>();
  readonly #dependencies: MemberDependencies;
  readonly #state: TokenState;
  #missed = 0;

  constructor(dependencies: MemberDependencies, state: TokenState) {
    this.#dependencies = dependencies;
    this.#state = state;
  }

  /** Such a token shows no record and answers no client. It ends that by recording the restore's readmission. */
  get isReturning(): boolean {
    return this.missedEntry > this.#dependencies.token.counters.readmitted;
  }

  /** The number of the entry that began the latest restore without this token; 0 for none. */
  get missedEntry(): number {
    const { restore } = this.#state;
    const entry = restore.latest?.entry ?? 0;
    if (entry <= this.#missed || restore.own !== undefined || this.#state.isNewSuccessor) return this.#missed;
    const readmission = this.#dependencies.readmission?.();
    const isSurvivor = readmission?.entry === entry && readmission.self;
    return isSurvivor ? this.#missed : entry;
  }

  /** From now on neither the quarantine nor another entry changes the answer. */
  beginReturn(): void {
    this.#missed = this.missedEntry;
  }

  /**
   * A host that comes back by itself still has its old entry. Then the others' hellos tell of the restore: they have
   * followed a readmission that this node does not know, and a successor is among them.
   * @param answered the members that have just answered a hello
   */
  learnFromHellos(memory: readonly Signed[], answered: ReadonlyMap<Id, unknown>): void {
    const { fleet, token, readmission } = this.#dependencies;
    if (this.#state.isNewSuccessor || !memory.some((signed) => incarnationOf(signed) > 0)) return;
    const known = Math.max(token.counters.readmitted, readmission?.()?.entry ?? 0);
    const hellos = verifyEvidence(this.#dependencies, memory)
      .filter(({ kind, signer }) => kind === 'start' && answered.has(signer))
      .map(({ by }) => ({ ...decodeMessage('node/hello', by.bytes), incarnation: incarnationOf(by) }))
      .filter(({ readmitted }) => readmitted > known);
    const signers = new Set(hellos.map(({ signer }) => signer));
    if (signers.size < weakQuorum(fleet) || hellos.every(({ incarnation }) => incarnation === 0)) return;
    // The lowest, because any of them may lie.
    this.#missed = Math.max(this.#missed, Math.min(...hellos.map(({ readmitted }) => readmitted)));
  }
}
