/**
 * Shell commands by which readers check a publication in its own folder. They use coreutils, OpenSSL 3 and
 * grep, so that readers have to trust few of our own programs. The claims explain what their output means.
 */
import { toBase64 } from '#protocol/base';
import { COSIGNATURE_KEY } from '#protocol/notes';
import type { Signer } from '../derived.ts';
import { LIST_NOTE_FILE } from '../publication.ts';

/** OpenSSL's output for a valid Ed25519 signature. */
export const VERIFIED = 'Signature Verified Successfully';
/** OpenSSL's output for a valid P-256 signature. */
export const VERIFIED_OK = 'Verified OK';

/** Quotes data for a shell, so that it cannot act as code. */
export function quoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}

export const digestOf = (file: string): string => `sha256sum ${file} | cut -c1-64`;

/** The digest of the entry's line, without its line feed. */
export const ENTRY_DIGEST = 'head -c -1 entry.json | sha256sum | cut -c1-64';

export function verifySignature({ file, text }: Signer): string {
  return `openssl pkeyutl -verify -pubin -inkey signatures/${file}.pem -rawin -in ${text} -sigfile signatures/${file}.sig`;
}

/**
 * The command that verifies the signature of the checksum list. It writes to a temporary folder, because
 * nothing may be added to the publication's folder.
 */
export const VERIFY_LIST_NOTE = [
  'here=$(mktemp -d)',
  `sed -n 's/^— [^ ]* //p' ${LIST_NOTE_FILE} | base64 -d | tail -c 72 > $here/timed`,
  'tail -c 64 $here/timed > $here/sig',
  `(printf 'cosignature/v1\\ntime %s\\n' $((0x$(head -c 8 $here/timed | od -An -v -tx1 | tr -d ' \\n'))); sed '/^$/,$d' ${LIST_NOTE_FILE}) > $here/text`,
  'openssl pkeyutl -verify -pubin -inkey signatures/operator.pem -rawin -in $here/text -sigfile $here/sig',
].join('; ');

/**
 * Returns a command that derives the signer's vkey from its PEM file, and counts the lines of a root that contain
 * it.
 * @param member the member of root.json that holds only this key; undefined if the key is in a list
 */
export function countVkey({ file, vkey }: Signer, root: string, member?: string): string {
  const type = vkey.type === COSIGNATURE_KEY ? '004' : '001';
  const key = `$( (printf '\\${type}'; openssl pkey -pubin -in signatures/${file}.pem -outform DER | tail -c 32) | base64)`;
  const before = member === undefined ? '"' : `"${member}":"`;
  return `grep -c -F ${quoted(`${before}${vkey.name}+${vkey.keyId}+`)}"${key}" ${root}`;
}

/**
 * The end of a command that prints a P-256 public key, given in DER, in the base64url form of entries and
 * transcripts.
 */
const TO_BASE64URL = `-ec_conv_form compressed | tail -c 33 | base64 | tr '+/' '-_'`;
const encodedKey = (pem: string): string => `openssl pkey -pubin -in ${pem} -outform DER ${TO_BASE64URL}`;
const encodedKeyOfCertificate = (pem: string): string =>
  `openssl x509 -in ${pem} -noout -pubkey | openssl pkey -pubin -outform DER ${TO_BASE64URL}`;

/** Returns a command that counts the lines of a JSON file in which `member` has the key of this PEM file. */
export const countKey = (member: string, pem: string, file: string): string =>
  countText(member, encodedKey(pem), file);
export const countCertifiedKey = (member: string, certificate: string, file: string): string =>
  countText(member, encodedKeyOfCertificate(certificate), file);

function countText(member: string, command: string, file: string): string {
  return `grep -c -F "\\"${member}\\":\\"$(${command})\\"" ${file}`;
}

/**
 * Returns the command that verifies a node's statement.
 * @param digest a shell expression for the entry digest with which the statement must end
 */
export function verifyNodeStatement(folder: string, digest: string): string {
  const ending = `$(tail -c 32 ${folder}/entry.statement | od -An -v -tx1 | tr -d ' \\n')`;
  return [
    `grep -q -a -F holdfast/v1/node/fleet-entry ${folder}/entry.statement`,
    `test "${ending}" = ${digest}`,
    `openssl dgst -sha256 -verify ${folder}/identity.pem -signature ${folder}/entry.sig ${folder}/entry.statement`,
  ].join(' && ');
}

interface InclusionPath {
  readonly index: number;
  readonly size: number;
  readonly hashes: readonly Uint8Array[];
}

/**
 * Verifies the inclusion proof of the entry (RFC 9162, section 2.1.3.2). The command hashes from the leaf up,
 * with each hash of the proof on the side where that section puts it, and prints the root in base64.
 */
export function inclusionCommand({ index, size, hashes }: InclusionPath): string {
  const sides = sidesOf(index, size, hashes.length);
  const steps = hashes.map((beside, i) => {
    const sibling = `echo ${toBase64(beside)} | base64 -d`;
    return `(printf '\\001'; ${sides[i] === 'left' ? `${sibling}; cat` : `cat; ${sibling}`}) | ${HASH}`;
  });
  return ["(printf '\\000'; cat entry.note)", HASH, ...steps, 'base64'].join(' | ');
}

const HASH = 'openssl sha256 -binary';

/** Returns for each hash of the proof whether it goes left or right of the running hash. */
function sidesOf(index: number, size: number, length: number): readonly ('left' | 'right')[] {
  let at = index;
  let last = size - 1;
  const up = (): void => {
    [at, last] = [Math.floor(at / 2), Math.floor(last / 2)];
  };
  return Array.from({ length }, () => {
    const left = at % 2 === 1 || at === last;
    if (left) while (at % 2 === 0 && at !== 0) up();
    up();
    return left ? 'left' : 'right';
  });
}
