/**
 * What a command asks of the web client. A terminal has no authenticator, and a passkey belongs to the domain
 * of the web client. So the CLI opens the web client in a browser on the same computer, and waits for one
 * answer:
 *
 *   WEB_CLIENT#terminal/DOES/PORT/RECIPIENT     the address that the command opens
 *   POST http://127.0.0.1:PORT/  sealed=TEXT    the answer: an age file for RECIPIENT, in base64url
 *
 * The identity of RECIPIENT is a secret for one answer, and never leaves the CLI. So nothing in the
 * address, in the browser's history or in the list of processes opens anything. Whoever does not know
 * RECIPIENT cannot answer.
 *
 * Other users of this computer can read RECIPIENT in the list of processes, and end the command with a false
 * answer. The answer is a form, because browsers block a page's other requests to the local computer.
 */
import { Decrypter, Encrypter, generateX25519Identity, identityToRecipient } from 'age-encryption';
import { fromBase64url, toBase64url, utf8 } from '#protocol/base';
import { fingerprintWords } from '#protocol/fingerprints';
import { hash } from '../../format/hashes.ts';

export interface Handoff {
  /** Hand over the backup key, or add a passkey. */
  readonly does: 'key' | 'passkey';
  readonly port: number;
  readonly recipient: string;
}

const HANDOFF = /^terminal\/(key|passkey)\/(\d{1,5})\/(age1[02-9ac-hj-np-z]{58})$/;

export const formatHandoff = ({ does, port, recipient }: Handoff): string =>
  `terminal/${does}/${port}/${recipient}`;

/**
 * Parses the request that the CLI puts into the web client's address.
 * @returns undefined if the text is not a handoff request
 */
export function parseHandoff(text: string): Handoff | undefined {
  const [, does, port, recipient] = HANDOFF.exec(text) ?? [];
  return recipient === undefined
    ? undefined
    : { does: does as Handoff['does'], port: Number(port), recipient };
}

const WORDS = 4;

/**
 * The terminal and the page both show these words. (Attack: somebody else who uses this computer listens
 * there, and sends the person a link with a recipient of their own.)
 */
export const handoffWords = ({ recipient }: Pick<Handoff, 'recipient'>): readonly string[] =>
  fingerprintWords(hash(utf8(recipient))).slice(0, WORDS);

export async function sealAnswer({ recipient }: Handoff, answer: string): Promise<string> {
  const encrypter = new Encrypter();
  encrypter.addRecipient(recipient);
  return toBase64url(await encrypter.encrypt(answer));
}

/** Makes a new recipient, and a function that decrypts the answer sent to it. */
export async function expectAnswer(): Promise<
  Pick<Handoff, 'recipient'> & { open(sealed: string): Promise<string> }
> {
  const identity = await generateX25519Identity();
  const decrypter = new Decrypter();
  decrypter.addIdentity(identity);
  return {
    recipient: await identityToRecipient(identity),
    open: (sealed) => decrypter.decrypt(fromBase64url(sealed), 'text'),
  };
}
