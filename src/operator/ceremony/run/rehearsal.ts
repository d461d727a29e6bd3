/**
 * Rehearses a ceremony without people and HSMs. All confirmations are automatic, people's keys are generated, and
 * every token is a SoftHSM in the rehearsal's folder. All other code runs as in a real ceremony, and the result is
 * a valid transcript.
 */
import { generateKeyPairSync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { PinId } from '#hsm/config';
import { fail } from '#protocol/base';
import { type Signer, signerFromPem } from '../../signer.ts';
import { readCards } from '../cards/print.ts';
import { isRoleCard } from '../cards/role-card.ts';
import type { Person } from '../participants.ts';
import type { Prompter, Reply } from './session.ts';

const YES: Reply = { confirmed: true, exceptions: [] };

/** Gives the answers that people would give. */
export class RehearsalPrompter implements Prompter {
  readonly #signers = new Map<string, Signer>();
  /** The cards that custodians got, by name. */
  readonly cardsOf = new Map<string, string>();
  /** All cards that custodians got, including those of earlier ceremonies. */
  readonly #kept: { readonly name: string; readonly cards: string }[] = [];

  print(): void {
    // Print nothing, because nobody reads a rehearsal's output.
  }

  async confirm(): Promise<Reply> {
    return YES;
  }

  /** The rehearsal stops where the ceremony would need an exception. */
  async requestException(): Promise<undefined> {
    return undefined;
  }

  async signer({ name }: Person): Promise<Signer> {
    return this.signerOf(name);
  }

  signerOf(name: string): Signer {
    const found =
      this.#signers.get(name) ??
      signerFromPem(
        generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }) as string,
      );
    this.#signers.set(name, found);
    return found;
  }

  async handOver({ name }: Person, files: readonly string[]): Promise<Reply> {
    for (const file of files) {
      const cards = readFileSync(file, 'utf8');
      this.cardsOf.set(name, cards);
      this.#kept.push({ name, cards });
    }
    return YES;
  }

  async collectCards(
    collected: readonly string[],
    _needed: number,
    wanted: readonly PinId[],
    accept: (text: string) => Promise<void>,
  ): Promise<void> {
    for (const { name, cards } of this.#kept) {
      if (collected.includes(name) || !isRoleCard(cards)) continue;
      try {
        return await accept(cards);
      } catch {
        // This card is for another role, so try the next one.
      }
    }
    const others = [...this.cardsOf].filter(([one]) => !collected.includes(one));
    const fits = (cards: string) =>
      cards !== '' &&
      !isRoleCard(cards) &&
      readCards(cards).some((card) =>
        wanted.some(({ ceremony, token }) => card.ceremony === ceremony && card.token === token),
      );
    const fitting = others.flatMap(([name, latest]) => {
      const own = this.#kept.filter((kept) => kept.name === name).map(({ cards }) => cards);
      return [...own, latest].findLast(fits) ?? [];
    });
    await accept(fitting[0] ?? others[0]?.[1] ?? fail('alarm', 'nobody in the rehearsal has cards'));
  }
}

/** Adapts parameters for a rehearsal: made-up keys, printed cards, SoftHSM tokens, and no appliances. */
export function rehearsalParameters(parameters: unknown, prompter: RehearsalPrompter): unknown {
  if (Array.isArray(parameters))
    return parameters.map((parameter) => rehearsalParameters(parameter, prompter));
  if (typeof parameters !== 'object' || parameters === null) return parameters;
  const all = Object.entries(parameters).filter(([member]) => member !== 'recipient' && member !== 'host');
  const named = 'name' in parameters ? String(parameters.name) : '';
  return Object.fromEntries(
    all.map(([member, value]) => {
      if (member === 'token' && named !== '' && typeof value === 'object')
        return [member, { softhsm: named }];
      if (member === 'key' && named !== '') return [member, prompter.signerOf(named).key];
      return [member, rehearsalParameters(value, prompter)];
    }),
  );
}
