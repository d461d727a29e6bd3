/**
 * Writes the two kinds of X.509 certificates (RFC 5280, section 4.1) that nodes use among themselves, and
 * certificate signing requests, in DER (ITU-T X.690). All keys are P-256, and all signatures ECDSA with SHA-256. It
 * parses nothing.
 */
import { createHash, createPublicKey, type KeyObject, randomBytes, type X509Certificate } from 'node:crypto';
import { isIPv4 } from 'node:net';
import { uncompress } from './openssl/curve.ts';

const hex = (text: string) => Buffer.from(text, 'hex');

function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const value = Buffer.concat(parts);
  const { length } = value;
  const head =
    length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Uint8Array.of(tag, ...head), value]);
}

const sequence = (...parts: readonly Uint8Array[]) => der(0x30, ...parts);
const bitString = (bytes: Uint8Array) => der(0x03, Uint8Array.of(0), bytes);
const commonName = (name: string) =>
  sequence(der(0x31, sequence(hex('0603550403'), der(0x13, Buffer.from(name)))));
/** A critical extension with the identifier 2.5.29.`arc`. */
const extension = (arc: number, value: string) =>
  sequence(Uint8Array.of(6, 3, 85, 29, arc), hex('0101ff'), der(0x04, hex(value)));

/** A big-endian number that is not negative, in its shortest form. */
function integer(bytes: Uint8Array): Buffer {
  const first = bytes.findIndex((byte) => byte !== 0);
  const digits = first < 0 ? Uint8Array.of(0) : bytes.subarray(first);
  return der(0x02, new Uint8Array((digits[0] as number) >= 0x80 ? 1 : 0), digits);
}

/** UTCTime until 2049, GeneralizedTime afterwards (section 4.1.2.5). */
function time(ms: number): Buffer {
  const text = new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, '');
  return text < '2050' ? der(0x17, Buffer.from(text.slice(2))) : der(0x18, Buffer.from(text));
}

const VERSION_3 = hex('a003020102');
const ECDSA_WITH_SHA256 = hex('300a06082a8648ce3d040302');
const P256_KEY = hex('301306072a8648ce3d020106082a8648ce3d030107');
const KEY_USAGE = 15;
const BASIC_CONSTRAINTS = 19;
const EXTENDED_KEY_USAGE = 37;
const EXTENSIONS = {
  /** An identity key. It signs leaves, and the identity key of its successor. */
  authority: [extension(BASIC_CONSTRAINTS, '30030101ff'), extension(KEY_USAGE, '03020204')],
  /** A TLS key, which is not a CA. It signs handshakes, as a server and as a client. */
  leaf: [
    extension(BASIC_CONSTRAINTS, '3000'),
    extension(KEY_USAGE, '03020780'),
    extension(EXTENDED_KEY_USAGE, '301406082b0601050507030106082b06010505070302'),
  ],
};

/** @param publicKey 33 bytes @returns SubjectPublicKeyInfo (RFC 5480, section 2) */
export function spkiOf(publicKey: Uint8Array): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(sequence(P256_KEY, bitString(uncompress(publicKey))));
}

export function keyObject(publicKey: Uint8Array): KeyObject {
  return createPublicKey({ key: Buffer.from(spkiOf(publicKey)), format: 'der', type: 'spki' });
}

/** For a certificate that never expires (section 4.1.2.5). */
export const NO_END_MS = Date.parse('9999-12-31T23:59:59Z');

export interface CertificateFields {
  readonly kind: keyof typeof EXTENSIONS;
  /** Common names of letters, digits and spaces. */
  readonly issuer: string;
  readonly subject: string;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  /** 33 bytes. */
  readonly publicKey: Uint8Array;
}

/** @param sign signs SHA-256(bytes), and returns r || s @returns PEM */
export async function writeCertificate(
  { kind, issuer, subject, notBeforeMs, notAfterMs, publicKey }: CertificateFields,
  sign: (bytes: Uint8Array) => Promise<Uint8Array>,
): Promise<string> {
  const body = sequence(
    VERSION_3,
    integer(randomBytes(16)),
    ECDSA_WITH_SHA256,
    commonName(issuer),
    sequence(time(notBeforeMs), time(notAfterMs)),
    commonName(subject),
    spkiOf(publicKey),
    der(0xa3, sequence(...EXTENSIONS[kind])),
  );
  return signedPem('CERTIFICATE', body, await sign(body));
}

const EXTENSION_REQUEST = hex('06092a864886f70d01090e');
const SUBJECT_ALTERNATIVE_NAME = hex('0603551d11');
const COMMON_NAME_LENGTH_MAX = 64;

const generalName = (host: string) =>
  isIPv4(host) ? der(0x87, Uint8Array.from(host.split('.'), Number)) : der(0x82, Buffer.from(host));

/** Writes a request for a certificate (RFC 2986). @param hosts DNS names and IPv4 addresses @returns PEM */
export async function writeRequest(
  publicKey: Uint8Array,
  hosts: readonly string[],
  sign: (bytes: Uint8Array) => Promise<Uint8Array>,
): Promise<string> {
  const subject = hosts.find(({ length }) => length <= COMMON_NAME_LENGTH_MAX);
  const names = sequence(...hosts.map(generalName));
  const extensions = sequence(sequence(SUBJECT_ALTERNATIVE_NAME, der(0x04, names)));
  const body = sequence(
    integer(Uint8Array.of(0)),
    subject === undefined ? sequence() : commonName(subject),
    spkiOf(publicKey),
    der(0xa0, sequence(EXTENSION_REQUEST, der(0x31, extensions))),
  );
  return signedPem('CERTIFICATE REQUEST', body, await sign(body));
}

function signedPem(label: string, body: Uint8Array, signature: Uint8Array): string {
  const pair = sequence(integer(signature.subarray(0, 32)), integer(signature.subarray(32)));
  const base64 = sequence(body, ECDSA_WITH_SHA256, bitString(pair)).toBase64();
  return `-----BEGIN ${label}-----\n${base64.replace(/.{1,64}/g, '$&\n')}-----END ${label}-----`;
}

/** Names a TLS key: the SHA-256 of its SubjectPublicKeyInfo, in hex. */
export function spkiDigest({ publicKey }: X509Certificate): string {
  return createHash('sha256')
    .update(publicKey.export({ format: 'der', type: 'spki' }))
    .digest('hex');
}
