/**
 * Shows digests as words, so that people can read them aloud: 24 words of BIP 39's English list for the 32 bytes
 * and a checksum of 8 bits. The words of this list differ in their first four letters, so people notice misheard
 * ones. The result looks like a wallet's seed phrase, but is not one.
 */
import { entropyToMnemonic } from '@scure/bip39';
import { wordlist } from '@scure/bip39/wordlists/english.js';
import { type Id, idToBytes } from '../bytes.ts';

export function fingerprintWords(digest: Id): readonly string[] {
  return entropyToMnemonic(idToBytes(digest), wordlist).split(' ');
}
