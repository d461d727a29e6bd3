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
  /**
   * Slots where a peer has a change or a success from after the restore, which this member's own record
   * blocks.
   */
  readonly overwritten = new Set<Id>();
  /**
   * Deletions and locks that peers have sent, and that are older than this member's record. A peer may lag.
   */
  readonly closed = new Set<`${Id} at ${number}`>();
  readonly #dependencies: MemberDependencies;
  readonly #state: TokenState;
  #missed = 0;

  constructor(dependencies: MemberDependencies, state: TokenState) {
    this.#dependencies = dependencies;
    this.#state = state;
  }

  /**
   * Whether this token missed a restore, and has not yet recorded that restore's readmission. Until then it
   * serves no record and answers no client.
   */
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

  /**
   * Remembers the current `missedEntry`, so that neither the quarantine nor another fleet entry can clear it.
   */
  beginReturn(): void {
    this.#missed = this.missedEntry;
  }

  /**
   * Detects a missed restore from the other members' hellos: they have recorded a readmission that this node
   * does not know, and a successor is among them. A host that comes back by itself still has its old fleet
   * entry, which does not mention the restore.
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
    // Take the lowest entry number, because any of these members may lie.
    this.#missed = Math.max(this.#missed, Math.min(...hellos.map(({ readmitted }) => readmitted)));
  }
}
