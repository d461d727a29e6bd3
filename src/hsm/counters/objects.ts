/**
 * The objects of the counter store. They are private objects of the token with one label (object-format.ts),
 * and their first bytes tell them apart. They never change: a new version is created before the old one is
 * destroyed. Integers are big-endian.
 *
 *   object  = "HFB2" or "HFB3" | u8 kind | 16 store id | body | 32 seal
 *   seal    = HMAC-SHA256(tag secret, "holdfast/v1/token/object" | SHA-256(all before the seal)), in the token
 *
 *   1 page    = u16 index | u16 pages | u64 version | u32 count | count x entry
 *   2 journal = 32 previous | u64 first | u64 last | flag quarantine | u32 readmitted | u64 vouched | u32 count
 *               | count x (u32 prefix | entry)
 *   3 root    = u64 version | u64 sequence | u64 anchor | 32 anchor seal | flag quarantine | u32 readmitted
 *               | u64 vouched | u32 page bytes | u16 pages | pages x (u64 through | 32 page seal)
 *   4 owner   = 16 nonce
 *   5 digest  = 32 previous | 32 end | u64 first | u64 last | u64 vouched | u32 count
 *               | count x (u32 ahead | u32 prefix | entry)
 *   6 tree    = u64 sequence | 32 root hash | u32 slots | flag quarantine | u32 readmitted | u64 vouched | flag paged
 *
 * *Store id.* If it begins with "derived:", the keys of slots are derived on the host (slot-keys.ts), and the
 * objects begin with "HFB3". Earlier releases refuse those. They would find no slot, and count from zero.
 *
 * *Sequence.* A sequence is u32 start | u32 commit. Each start counts its commits from a random number below
 * 2^31. So a token that was rolled back does not state the same sequence twice.
 *
 * *Journal.* A journal object holds the commits `first`..`last` in order, one entry each. Without entries it
 * takes one sequence, and records one of these: a start, that the node is quarantined, or that the fleet
 * entry with the number `readmitted` readmits members. In the last case `quarantine` says whether this node
 * is still quarantined. `previous` is the seal of the journal object before. So the journal is a chain, and
 * nothing can be missing inside it.
 *
 * *Digest.* A digest replaces a run of journal objects (src/hsm/counters/pages/journal.ts). Its `previous`
 * is that of the run's first object. Its `end` is the seal of the run's last object, which the next object
 * names. Of the commits `first`..`last` it keeps the latest of each slot, which is `ahead` commits after
 * `first`.
 *
 * *Vouched.* `vouched` is the sequence that was found at the first start since the other members last vouched
 * for this token. It is all ones if they have vouched since the last start (quorum/member/rollback.ts, rule
 * 1).
 *
 * *Root.* The root names every page by its seal, and states through which sequence the page includes the
 * journal. `anchor` is the last journal object that no page needs any more. `sequence` is the last commit
 * when the root was written, so neither a page nor the root can be newer than the journal that is found.
 * `quarantine` and `readmitted` are the active values. `version` is u32 count | u32 latest start, and the
 * highest wins. (Ceremonies, and releases up to 0.4, count in the lower half.)
 *
 * *Tree.* If the counters are outside of the token (src/hsm/counters/tree), the token has this object in
 * place of pages, journal and root. `rootHash` is the hash of all counters after the commit `sequence`, and
 * `slots` their number. `paged` says that some of them were in pages before.
 */
import { createHash, randomBytes } from 'node:crypto';
import { concatBytes, equalBytes, fail, fromUtf8, utf8 } from '#protocol/base';
import { decode, type Field, flag, nonce, struct, u8, u16, u32, u64 } from '#protocol/fields';
import { ENTRY_BYTES, JOURNAL_ENTRY_BYTES } from './entry.ts';
import { NEW_FLEET_NEEDED } from './first-release.ts';

export const DIGEST_ENTRY_BYTES = 4 + JOURNAL_ENTRY_BYTES;

/** The last digit is the version of the format. */
const MAGIC = utf8('HFB2');
const DERIVED_MAGIC = utf8('HFB3');
const DERIVED = utf8('derived:');
const HEAD_BYTES = MAGIC.length + 1 + 16;
const SEAL_BYTES = 32;
/** Length of a page without its entries. */
export const PAGE_OVERHEAD_BYTES = HEAD_BYTES + 16 + SEAL_BYTES;
/** Smallest page that a store is made with. */
export const PAGE_BYTES_MIN = PAGE_OVERHEAD_BYTES + 128 * ENTRY_BYTES;
/** Length of a journal object without its entries. */
export const JOURNAL_OVERHEAD_BYTES = HEAD_BYTES + 32 + 8 + 8 + 1 + 4 + 8 + 4 + SEAL_BYTES;
/** Length of the Merkle root object. If the counters are on disk, the token stores only this object. */
export const MERKLE_ROOT_BYTES = HEAD_BYTES + 8 + 32 + 4 + 1 + 4 + 8 + 1 + SEAL_BYTES;
/** Value of `vouched` if the other members have vouched for everything so far. */
export const ALL_VOUCHED = (1n << 64n) - 1n;
/** Value of `previous` in the first journal object. */
export const NO_SEAL = new Uint8Array(SEAL_BYTES);

export const newPagesId = (): Uint8Array => concatBytes(DERIVED, randomBytes(16 - DERIVED.length));
export const derivesKeys = (storeId: Uint8Array): boolean =>
  equalBytes(storeId.subarray(0, DERIVED.length), DERIVED);
const magicOf = (storeId: Uint8Array): Uint8Array => (derivesKeys(storeId) ? DERIVED_MAGIC : MAGIC);

const bytes16: Field<Uint8Array> = { form: '16', write: (value) => value, read: (from) => from.take(16) };

/** A count and entries of a fixed size. They stay as bytes, because a page has thousands. */
function entries(size: number): Field<Uint8Array> {
  return {
    form: `u32 count, count x ${size}`,
    write: (value) => concatBytes(u32.write(value.length / size), value),
    read: (from) => from.take(u32.read(from) * size),
  };
}

/** A list with a u16 count. */
function array<T>(item: Field<T>): Field<readonly T[]> {
  return {
    form: `u16 count, count x (${item.form})`,
    write: (values) => concatBytes(u16.write(values.length), ...values.map((value) => item.write(value))),
    read: (from) => Array.from({ length: u16.read(from) }, () => item.read(from)),
  };
}

const bodies = {
  page: struct({ index: u16, pages: u16, version: u64, entries: entries(ENTRY_BYTES) }),
  journal: struct({
    previous: nonce,
    first: u64,
    last: u64,
    quarantine: flag,
    readmitted: u32,
    vouched: u64,
    entries: entries(JOURNAL_ENTRY_BYTES),
  }),
  root: struct({
    version: u64,
    sequence: u64,
    anchor: u64,
    anchorSeal: nonce,
    quarantine: flag,
    readmitted: u32,
    vouched: u64,
    pageBytes: u32,
    pages: array(struct({ through: u64, seal: nonce })),
  }),
  owner: struct({ nonce: bytes16 }),
  digest: struct({
    previous: nonce,
    end: nonce,
    first: u64,
    last: u64,
    vouched: u64,
    entries: entries(DIGEST_ENTRY_BYTES),
  }),
  tree: struct({
    sequence: u64,
    rootHash: nonce,
    slots: u32,
    quarantine: flag,
    readmitted: u32,
    vouched: u64,
    paged: flag,
  }),
};

export type Kind = keyof typeof bodies;
export type Fields<K extends Kind> = ReturnType<(typeof bodies)[K]['read']>;
export type Page = Fields<'page'>;
export type Root = Fields<'root'>;

const KINDS: readonly Kind[] = ['page', 'journal', 'root', 'owner', 'digest', 'tree'];

/** A parsed counter object whose seal (its HMAC) has been verified. */
export type VerifiedObject = {
  readonly [K in Kind]: {
    readonly kind: K;
    readonly storeId: Uint8Array;
    readonly body: Fields<K>;
    readonly seal: Uint8Array;
  };
}[Kind];

/** Returns the sequence of the last commit that an object records. */
export function sequenceOf(verified: VerifiedObject): bigint {
  if (verified.kind === 'tree' || verified.kind === 'root') return verified.body.sequence;
  return verified.kind === 'journal' || verified.kind === 'digest' ? verified.body.last : 0n;
}

/** HMAC-SHA256 under the tag secret, computed in the token. */
export type Mac = (message: Uint8Array) => Uint8Array;

export function encodeObject<K extends Kind>(
  mac: Mac,
  storeId: Uint8Array,
  kind: K,
  body: Fields<K>,
): { value: Uint8Array; seal: Uint8Array } {
  const field = bodies[kind] as unknown as Field<Fields<K>>;
  const sealed = concatBytes(magicOf(storeId), u8.write(KINDS.indexOf(kind) + 1), storeId, field.write(body));
  const seal = sealOf(mac, sealed);
  return { value: concatBytes(sealed, seal), seal };
}

/**
 * Parses an object.
 * @returns undefined if a crash tore it, or if it was not made under this tag secret
 * @throws `token-unsuitable` if another release wrote it in another format
 */
export function decodeObject(mac: Mac, value: Uint8Array): VerifiedObject | undefined {
  const sealed = value.subarray(0, Math.max(0, value.length - SEAL_BYTES));
  const seal = value.subarray(sealed.length);
  const magic = sealed.subarray(0, MAGIC.length);
  const isOurs = sealed.length >= HEAD_BYTES && equalBytes(magic.subarray(0, -1), MAGIC.subarray(0, -1));
  if (!isOurs || !equalBytes(seal, sealOf(mac, sealed))) return undefined;
  const storeId = sealed.subarray(MAGIC.length + 1, HEAD_BYTES);
  if (!equalBytes(magic, magicOf(storeId))) refuseFormat(fromUtf8(magic));
  const kind = KINDS[(sealed[MAGIC.length] ?? 0) - 1];
  if (kind === undefined) return undefined;
  const body = decode(bodies[kind] as Field<unknown>, sealed.subarray(HEAD_BYTES));
  return { kind, storeId, body, seal } as VerifiedObject;
}

/**
 * Refuses objects of another format. If they counted as torn, they would be destroyed, and the counters with
 * them.
 */
function refuseFormat(found: string): never {
  const advice = found === 'HFB1' ? NEW_FLEET_NEEDED : 'Start the release that wrote them';
  return fail(
    'token-unsuitable',
    `another release wrote the counters in this token, in a format that this one does not read. ${advice}`,
    {
      found,
      expected: fromUtf8(MAGIC),
    },
  );
}

function sealOf(mac: Mac, sealed: Uint8Array): Uint8Array {
  return mac(concatBytes(utf8('holdfast/v1/token/object'), createHash('sha256').update(sealed).digest()));
}
