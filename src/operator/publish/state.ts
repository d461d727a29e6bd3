/**
 * The operator's state between commands, in files that survive a power cut. All of it is public. Somebody who
 * can change it can make the operator refuse, or make it countersign their own entry by adding that to the
 * submitted ones. So protect the folder like the tokens, and keep a copy.
 *
 *   submitted/<leaf hash>.note     every entry that was handed to the log; only these are the operator's own
 *   seen-<key id>.checkpoint       for each key of the log: the largest tree seen, with only own entries
 *   candidate.json                 an unfinished entry, with the signatures collected so far
 *   bundle.json                    the last bundle
 *   waiting/*.checkpoint           the first cosignatures of each entry with a waiting change
 *   evidence/<what>-<time>/        what was refused, for the people who investigate it
 */
import { existsSync, globSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeAtomically } from '#platform/system';
import { toHex, utf8 } from '#protocol/base';
import { parseNote, type Vkey } from '#protocol/notes';
import { hash } from '#protocol/statements';
import { leafHash } from '#protocol/tlog';

export class OperatorState {
  readonly folder: string;

  constructor(folder: string) {
    this.folder = folder;
  }

  seen(log: Vkey): string | undefined {
    return this.#read(seenFile(log));
  }

  saveSeen(log: Vkey, checkpoint: string): void {
    this.#write(seenFile(log), checkpoint);
  }

  /** Saves an entry before it is submitted, so that the operator recognises it in the log. */
  saveSubmitted(note: string): void {
    this.#write(submittedFile(leafHash(utf8(note))), note);
  }

  /** Returns the entry of this leaf, if the operator submitted it. */
  submitted(leaf: Uint8Array): string | undefined {
    return this.#read(submittedFile(leaf));
  }

  get allSubmitted(): string[] {
    return this.#readAll('submitted/*.note');
  }

  get candidate(): string | undefined {
    return this.#read('candidate.json');
  }

  saveCandidate(text: string): void {
    this.#write('candidate.json', text);
  }

  dropCandidate(): void {
    rmSync(join(this.folder, 'candidate.json'), { force: true });
  }

  get bundle(): string | undefined {
    return this.#read('bundle.json');
  }

  saveBundle(text: string): void {
    this.#write('bundle.json', text);
  }

  /** Saves the first checkpoint with each set of cosigners, because one cosigner may sign later than the others. */
  saveCheckpoint(sequence: number, text: string): void {
    const signers = parseNote(text).signatures.map(({ name, keyId }) => `${name}+${keyId}`);
    const name = join('waiting', `${sequence}-${hash(utf8(signers.sort().join()))}.checkpoint`);
    if (this.#read(name) === undefined) this.#write(name, text);
  }

  get checkpoints(): string[] {
    return this.#readAll('waiting/*.checkpoint');
  }

  /** Saves files that show a refusal's cause, and returns the path of their folder. */
  saveEvidence(what: string, nowMs: number, files: Readonly<Record<string, string | Uint8Array>>): string {
    const folder = join('evidence', `${what}-${new Date(nowMs).toISOString().replaceAll(':', '')}`);
    for (const [name, content] of Object.entries(files)) this.#write(join(folder, name), content);
    return join(this.folder, folder);
  }

  #read(name: string): string | undefined {
    const file = join(this.folder, name);
    return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
  }

  #readAll(pattern: string): string[] {
    return globSync(pattern, { cwd: this.folder }).flatMap((name) => this.#read(name) ?? []);
  }

  #write(name: string, content: string | Uint8Array): void {
    writeAtomically(join(this.folder, name), content);
  }
}

const seenFile = ({ keyId }: Vkey): string => `seen-${keyId}.checkpoint`;
const submittedFile = (leaf: Uint8Array): string => join('submitted', `${toHex(leaf)}.note`);
