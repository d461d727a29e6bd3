/**
 * The people of a rehearsal. They agree to everything, and leave their keys and cards in the fleet's folder.
 *
 *   ada.key  bea.key  cards/CUSTODIAN/*.cards
 */
import { generateKeyPairSync } from 'node:crypto';
import { existsSync, globSync } from 'node:fs';
import { basename, join } from 'node:path';
import { codeOn } from '#hsm/config';
import { readText, writeAtomically } from '#platform/system';
import { fail, HoldfastError } from '#protocol/base';
import type { Person } from '../../ceremony/participants.ts';
import type { Exception, Prompter, Reply } from '../../ceremony/run/session.ts';
import { type Signer, signerFromPem } from '../../signer.ts';

/**
 * The operator's name. It is the same as in the manual, so that the manual's commands work in this folder.
 */
export const OPERATOR = 'Ada';
const OBSERVER = 'Bea';
const CUSTODIANS = ['Carl', 'Dora', 'Eve'];
const THRESHOLD = 2;

/**
 * The exception that marks the ceremony as unattended. It stays in the transcript, so that `holdfast verify`
 * never mistakes the signatures for those of people.
 */
const UNATTENDED: Exception = {
  by: { role: 'operator', name: OPERATOR },
  text: 'Nobody attended: "holdfast dev up" gave all answers, and keeps all keys and cards in one folder.',
};

export class ScriptedPeople implements Prompter {
  readonly #folder: string;
  #untold = [UNATTENDED];

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Returns the people's section of the deployment file, and creates their missing keys. */
  describe(): object {
    const signer = (name: string) => ({ name, key: this.signerOf(name).key });
    return {
      operator: signer(OPERATOR),
      observers: [signer(OBSERVER)],
      custodians: CUSTODIANS,
      threshold: THRESHOLD,
    };
  }

  keyFileOf(name: string): string {
    return join(this.#folder, `${name.toLowerCase()}.key`);
  }

  signerOf(name: string): Signer {
    const file = this.keyFileOf(name);
    if (!existsSync(file))
      writeAtomically(
        file,
        generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }),
      );
    return signerFromPem(readText(file));
  }

  /**
   * Returns the card codes that enough custodians would type when a command asks for the cards of this role.
   */
  typedCards(role: string): string {
    const files = CUSTODIANS.slice(0, THRESHOLD).flatMap((name) => this.#cardsOf(name, role));
    return files.map((file) => `${codeOn(readText(file))}\n`).join('');
  }

  print(): void {
    // Print nothing, because nobody reads the output.
  }

  async confirm(): Promise<Reply> {
    return { confirmed: true, exceptions: this.#untold.splice(0) };
  }

  /** Approves an exception for an interruption, but never for a step's failed condition. */
  async requestException(problem: string): Promise<Exception | undefined> {
    return problem.startsWith('the ceremony was interrupted') ? UNATTENDED : undefined;
  }

  async signer({ name }: Person): Promise<Signer> {
    return this.signerOf(name);
  }

  async handOver({ name }: Person, files: readonly string[]): Promise<Reply> {
    for (const file of files)
      writeAtomically(join(this.#folder, 'cards', name, basename(file)), readText(file));
    return this.confirm();
  }

  async collectCards(...[collected, , , accept]: Parameters<Prompter['collectCards']>): Promise<void> {
    const files = CUSTODIANS.filter((name) => !collected.includes(name)).flatMap((name) =>
      this.#cardsOf(name),
    );
    for (const file of files)
      try {
        return await accept(readText(file));
      } catch (error) {
        // Skip a card that is for another role.
        if (!(error instanceof HoldfastError && error.code === 'malformed')) throw error;
      }
    fail('missing', `${join(this.#folder, 'cards')} has too few cards that open the token`);
  }

  #cardsOf(custodian: string, role = '*'): string[] {
    const cwd = join(this.#folder, 'cards', custodian);
    return globSync(`*-${role}.cards`, { cwd }).map((name) => join(cwd, name));
  }
}
