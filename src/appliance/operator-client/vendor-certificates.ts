/** Reads the certificates of TPM vendors as the vendors publish them: a bundle or a folder, in PEM or DER. */
import { X509Certificate } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { VENDORS_BYTES_MAX } from '#hsm/config';
import { readBytes, readText } from '#platform/system';
import { fail, HoldfastError } from '#protocol/base';
import { certificatesInDer } from '../tpm/endorsement.ts';

export interface VendorCertificates {
  readonly pem: string;
  /** The location of each skipped certificate, and the reason for skipping it. */
  readonly unreadable: readonly string[];
}

const BEGIN = '-----BEGIN CERTIFICATE-----';
/** Matches a PEM block, a block whose END line is missing, or an END line by itself. */
const BLOCK = /-----BEGIN CERTIFICATE-----[^-]*(-----END CERTIFICATE-----)?|-----END CERTIFICATE-----/g;

/** @param key the name of the setting with this path @throws `configuration` if no certificate can be read */
export function readVendorCertificates(path: string, key: string): VendorCertificates {
  const all = statSync(path, { throwIfNoEntry: false })?.isDirectory() ? filesUnder(path) : [path];
  const read = all.map((file) => readFile(file, key));
  const pem = [...new Set(read.map((result) => result.pem))].filter((text) => text !== '').join('\n');
  const unreadable = read.flatMap((result) => result.unreadable);
  if (pem === '') fail('configuration', `${key}: ${unreadable[0] ?? `${path} is empty`}`);
  if (Buffer.byteLength(pem) > VENDORS_BYTES_MAX)
    fail(
      'configuration',
      `${key}: ${path} has more than ${VENDORS_BYTES_MAX} bytes as PEM: keep only your vendors`,
    );
  return { pem, unreadable };
}

function filesUnder(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => !/(^|\/)\./.test(name))
    .map((name) => join(folder, name))
    .filter((file) => !statSync(file, { throwIfNoEntry: false })?.isDirectory())
    .sort();
}

function readFile(file: string, key: string): VendorCertificates {
  const pieces = certificatesInDer(readBytes(file, { key }));
  if (pieces.length > 0) return parseEach(pieces, (i) => `certificate ${i + 1} in ${file}`);

  const text = textOf(file);
  if (text instanceof HoldfastError)
    return { pem: '', unreadable: [`${file} has no certificate in PEM or DER (${text.message})`] };
  if (text.includes('PRIVATE KEY'))
    fail(
      'configuration',
      `${key}: ${file} has a private key, and would be handed out: name only the certificate`,
    );
  if (!text.includes(BEGIN)) return { pem: '', unreadable: [`${file} has no certificate in PEM or DER`] };
  const matches = [...text.matchAll(BLOCK)];
  const lineOf = (i: number): number => text.slice(0, matches[i]?.index).split('\n').length;
  const blocks = matches.map(([block]) => block.replace(/\s*[\r\n]\s*/g, '\n'));
  const read = parseEach(blocks, (i) => `the certificate at line ${lineOf(i)} of ${file}`);
  // Return a clean file unchanged: an interrupted ceremony resumes only with the same text, even across releases.
  const isPlain = matches.every(([block], i) => block.replaceAll('\r\n', '\n') === blocks[i]);
  return isPlain && read.unreadable.length === 0 ? { ...read, pem: text } : read;
}

/** @returns the file's text, or the error if it is not text, so that the other files of a folder are still read */
function textOf(file: string): string | HoldfastError {
  try {
    return readText(file);
  } catch (error) {
    if (error instanceof HoldfastError) return error;
    throw error;
  }
}

function parseEach(
  encoded: readonly (string | Uint8Array)[],
  placeOf: (index: number) => string,
): VendorCertificates {
  const unreadable: string[] = [];
  const texts = encoded.map((source, i) => {
    try {
      const certificate = new X509Certificate(source);
      // Use the key once to detect a damaged one, because OpenSSL decodes it lazily.
      certificate.verify(certificate.publicKey);
      return certificate.toString();
    } catch {
      unreadable.push(`${placeOf(i)} is damaged, or has an encoding that OpenSSL refuses`);
      return '';
    }
  });
  return { pem: texts.join(''), unreadable };
}
