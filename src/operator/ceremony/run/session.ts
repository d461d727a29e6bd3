/**
 * The interaction with the participants while a plan runs: who confirms, compares, signs and brings cards.
 * `CeremonySession` records their exceptions and signatures in the transcript at once. A `Prompter` asks the
 * questions: on a terminal, in a rehearsal, or in a test.
 */

import type { PinId } from '#hsm/config';
import { fail } from '#protocol/base';
import { isSignedBy, type Signer } from '../../signer.ts';
import type { ReadBack } from '../cards/read-back.ts';
import { type Participants, type Person, type Role, signersOf, withRole } from '../participants.ts';
import { type Condition, digestConfirmation, type Facts, type SpokenDigest } from '../plan.ts';
import { describeSpoken, END, EXCEPTION, SIGNATURE, type Transcript } from '../transcript/transcript.ts';

/** A deviation from the plan, and who takes responsibility for continuing. */
export interface Exception {
  readonly by: Person;
  readonly text: string;
}

/** A person's answer: whether they said yes, and the exceptions that they reported before answering. */
export interface Reply {
  readonly confirmed: boolean;
  readonly exceptions: readonly Exception[];
}

export interface Prompter {
  print(text: string): void;
  /** @param isLast whether only this person's last signature follows, so that one answer may give both */
  confirm(by: Person, statement: string, isLast?: boolean): Promise<Reply>;
  /**
   * Asks whether to continue although something is wrong, and who takes responsibility. Undefined means stop.
   */
  requestException(problem: string, participants: Participants): Promise<Exception | undefined>;
  /** Returns the key with which this person signs. */
  signer(person: Person, what?: string): Promise<Signer>;
  /** Gives the custodian files with cards. Unless they are encrypted, they are removed afterwards. */
  handOver(to: Person, files: readonly string[], encrypted: boolean): Promise<Reply>;
  /**
   * Asks the custodian for their copy of the cards that they have just been given, until it matches. Simulated
   * participants omit this, because they keep the files themselves.
   * @param originals the files that are about to be removed, and so do not count as a copy
   */
  readBack?(from: Person, cards: ReadBack, originals: readonly string[]): Promise<void>;
  /**
   * Asks for the cards of a custodian who has not brought any yet.
   * @param wanted the PINs for which cards are needed
   * @param accept checks and takes the text of the cards; it throws `malformed` if they do not fit, and the
   *   person may try again
   * @param isForRole whether one card for a role opens them all
   */
  collectCards(
    collected: readonly string[],
    needed: number,
    wanted: readonly PinId[],
    accept: (text: string) => Promise<void>,
    isForRole?: boolean,
  ): Promise<void>;
}

export class CeremonySession {
  readonly participants: Participants;
  readonly prompter: Prompter;
  readonly #transcript: Transcript;
  /** The exceptions that people have given for several tokens at once, by their condition. */
  readonly #sharedExceptions = new Map<string, Exception>();

  constructor(participants: Participants, prompter: Prompter, transcript: Transcript) {
    this.participants = participants;
    this.prompter = prompter;
    this.#transcript = transcript;
  }

  /** Returns a description of each exception in the transcript. */
  exceptions(): string[] {
    return this.#transcript.lines
      .filter(({ step }) => step === EXCEPTION)
      .map(({ who, facts }) => `${facts['text']} (${who})`);
  }

  /** Asks everybody with this role. @returns their names @throws `not-confirmed` */
  async confirm(role: Role, statement: string, stepId: string, isLast = false): Promise<string[]> {
    const confirmers = withRole(this.participants, role);
    for (const person of confirmers)
      this.#requireConfirmed(await this.prompter.confirm(person, statement, isLast), person, stepId);
    return confirmers.map(({ name }) => name);
  }

  async handOver(to: Person, files: readonly string[], encrypted: boolean, stepId: string): Promise<void> {
    this.#requireConfirmed(await this.prompter.handOver(to, files, encrypted), to, stepId);
  }

  /** The operator reads the words aloud, and every observer compares them. @returns who compared */
  readAloud(spoken: SpokenDigest, facts: Facts, stepId: string): Promise<string[]> {
    this.prompter.print(describeSpoken(spoken, facts));
    return this.confirm('observer', digestConfirmation(spoken), stepId);
  }

  /**
   * Asks for an exception to a condition that does not hold. One that several tokens share is asked for once, and
   * recorded for each.
   * @returns whether one was recorded; if not, the caller reports the problem
   */
  async excuse(stepId: string, { must, sharedBy }: Condition): Promise<boolean> {
    const scope = sharedBy ? `. Give one reason for all of ${sharedBy.join(', ')}` : '';
    const problem = `${stepId}: this condition does not hold: ${must}${scope}`;
    const exception =
      this.#sharedExceptions.get(must) ?? (await this.prompter.requestException(problem, this.participants));
    if (exception === undefined) return false;
    if (sharedBy) this.#sharedExceptions.set(must, exception);
    this.#record(exception, stepId, must);
    return true;
  }

  /** Operator and observers sign. Each signs once after the line of this step. */
  async sign(after: string): Promise<void> {
    for (const { key, ...person } of signersOf(this.participants)) {
      if (this.#hasSigned(person, after)) continue;
      const signer = await this.prompter.signer(person);
      if (signer.key !== key)
        fail(
          'not-confirmed',
          `the signing key of ${person.name} is not the one in the ceremony's parameters`,
          {
            expected: key,
            got: signer.key,
          },
        );
      await this.#transcript.appendSignature(person, verifying(signer));
    }
  }

  recordCardsGivenAgain(custodians: readonly string[]): void {
    const by = { role: 'operator', name: this.participants.operator.name } as const;
    this.#record(
      { by, text: `after the interruption, ${custodians.join(', ')} gave their cards` },
      'custody',
    );
  }

  /** Continues an unfinished transcript, if somebody explains the interruption. */
  async resume(): Promise<void> {
    const last = this.#transcript.lines.at(-1);
    if (last === undefined || this.#transcript.lines.some(({ step }) => step === END)) return;
    const problem = `the ceremony was interrupted after "${last.step}", line ${last.sequence}, at ${last.time}`;
    const exception =
      (await this.prompter.requestException(problem, this.participants)) ??
      fail('not-confirmed', `${problem}, and nobody gave a reason`);
    this.#record(exception, last.step, 'the ceremony is performed without interruption');
  }

  #requireConfirmed({ confirmed, exceptions }: Reply, person: Person, stepId: string): void {
    for (const exception of exceptions) this.#record(exception, stepId);
    if (!confirmed)
      fail('not-confirmed', `${person.name} (${person.role}) did not confirm`, { step: stepId });
  }

  #record({ by, text }: Exception, stepId: string, must?: string): void {
    this.#transcript.append({
      step: EXCEPTION,
      role: by.role,
      who: [by.name],
      facts: { about: stepId, text, ...(must && { must }) },
    });
  }

  #hasSigned({ role, name }: Person, after: string): boolean {
    const { lines } = this.#transcript;
    const since = lines.findLastIndex(({ step }) => step === after);
    return lines
      .slice(since)
      .some((line) => line.step === SIGNATURE && line.role === role && line.who?.[0] === name);
  }
}

/** Verifies each signature at once, so that a faulty HSM is noticed during the ceremony. */
function verifying(signer: Signer): Signer {
  return {
    key: signer.key,
    sign: async (bytes) => {
      const signature = await signer.sign(bytes);
      return isSignedBy(signer.key, bytes, signature)
        ? signature
        : fail('configuration', 'the signature does not verify under the key', { key: signer.key });
    },
  };
}
