/**
 * Creates and destroys a token's keys and counters step by step, for a ceremony that records each step. A
 * step never replaces a key or a store that exists; it refuses with `configuration`. Calls block. A hook can
 * record them.
 */

import { KEY_OBJECTS, objectsOfCounters } from '../counters/object-format.ts';
import { MERKLE_ROOT_BYTES, PAGE_BYTES_MIN } from '../counters/objects.ts';
import { prove } from '../counters/pages/proof.ts';
import { Pkcs11Storage, verifiedIn } from '../counters/token-objects.ts';
import { newestMerkleRoot } from '../counters/tree/open-tree.ts';
import { findToken } from '../pkcs11/binding/find.ts';
import { type CallHook, HsmError, Module, P11, type Session } from '../pkcs11/binding/pkcs11.ts';
import { chooseProfile, describeToken, type Findings, probeToken } from '../pkcs11/capabilities/probe.ts';
import { findKey, type KeyFacts, readBack } from '../pkcs11/keys/keys.ts';
import { type KeySpec, NODE_KEYS } from '../pkcs11/keys/roles.ts';
import { sign } from '../pkcs11/keys/sign.ts';
import { probeCopies } from '../pkcs11/shares/copy.ts';
import type { TokenConfig } from '../pkcs11/token.ts';
import { largestObject } from './check/storage.ts';
import { createPageStore, createTree, isUncreated } from './create-counters.ts';
import { type Misuse, type Targets, tryMisuse } from './misuse.ts';
import { createKey, destroyKey } from './new-key.ts';
import { tryNodeKeys } from './node-keys.ts';
import { destroySpareMark, readSpareMark, writeSpareMark } from './spare-mark.ts';

/** The default number of pages for a node's counters: 226,000 slots at 512 KiB each. */
export const PAGES_DEFAULT = 16;

/** The state of the counters in the token. */
export interface PagesFacts {
  /** 0 if the token holds only the root of a counter tree. */
  readonly pages: number;
  readonly pageBytes: number;
  /** 0 if no node has counted yet. */
  readonly sequence: bigint;
}

export interface Creation {
  /** @throws `token-unsuitable` naming what the token lacks */
  probe(): Findings;
  /** Describes the HSM by its profile, without trying anything. */
  describe(): Omit<Findings, 'suite'>;
  /** Whether any object has this label, also one half of a key pair. */
  has(spec: KeySpec): boolean;
  /** @throws `configuration` if an object has this label */
  createKey(spec: KeySpec, idPrefix?: string): void;
  /** @throws `token-unsuitable` naming the wrong attribute */
  readBack(spec: KeySpec): KeyFacts;
  /** Creates the counters: first the pages, then the root. The tag secret must exist. */
  createPages(pages?: number): void;
  /**
   * @returns undefined if there is no store, or only an interrupted creation
   * @throws `token-unsuitable` if the store is incomplete
   */
  readBackPages(): PagesFacts | undefined;
  /**
   * Tries what the token should forbid to somebody with its PIN.
   * @param targets the keys to try it on; by default those of a node, which must all exist
   */
  tryMisuse(targets?: Targets): Misuse[];
  /** Number of objects of any kind in the token. */
  objects(): number;
  sign(spec: KeySpec, bytes: Uint8Array): Uint8Array;
  /** Destroys a key for good. Does nothing if there is none. */
  destroyKey(spec: KeySpec): void;
  /** Destroys the counters: all data objects, and the keys that stand in for them. */
  destroyData(): void;
  /** @throws `token-unsuitable` unless the token can copy shares for a spare, and open such copies */
  probeCopies(): void;
  readSpareMark(): Uint8Array | undefined;
  writeSpareMark(spareKeys: Uint8Array): void;
  destroySpareMark(): void;
  close(): void;
}

/**
 * @param config with the user's PIN, not that of the security officer @throws `configuration`,
 * `token-unavailable`
 */
export function openCreation(config: TokenConfig, hook?: CallHook): Creation {
  const module = new Module(config.module, config.initString, hook);
  // Do not search by slot: SoftHSM moves a token to another one when it is initialised.
  const { slot, info } = findToken(module, { label: config.label, serial: config.serial });
  const session = module.openSession({ slot, info }, config.pin);
  const { pageBytes } = chooseProfile(info, config.profile);
  let isOpen = true;
  const destroy = (run: () => void): void => {
    try {
      run();
    } catch (error) {
      // SoftHSM forgets an object that it could not destroy until it is reloaded. Without this, the next
      // search would report that a key is gone, although it is still there.
      module.finalize();
      isOpen = false;
      throw error;
    }
  };
  return {
    probe: () => probeToken(module, slot, session, info, config.profile),
    describe: () => describeToken(info, config.profile),
    createKey: (spec, idPrefix) => createKey(session, spec, idPrefix),
    has: (spec) => session.find({ [P11.CKA_LABEL]: spec.label }).length > 0,
    readBack: (spec) => readBack(session, spec),
    createPages: (pages = PAGES_DEFAULT) => createPages(session, pages, pageBytes),
    readBackPages: () => readBackPages(new Pkcs11Storage(session)),
    tryMisuse: (targets) => {
      const suite =
        targets === undefined ? probeToken(module, slot, session, info, config.profile).suite : undefined;
      // A key from a vendor's tool may lack a permission. It would then refuse every misuse, and its use too.
      if (suite !== undefined) tryNodeKeys(session, suite);
      return tryMisuse(session, targets, suite, (look) => session.withoutLogin(config.pin, look));
    },
    objects: () => session.find({}).length,
    sign: (spec, bytes) => sign(session, findKey(session, spec), spec.kind, bytes),
    destroyKey: (spec) => destroy(() => destroyKey(session, spec)),
    destroyData: () =>
      destroy(() => {
        for (const object of objectsOfCounters(session)) session.destroy(object);
      }),
    probeCopies: () => probeCopies(session, probeToken(module, slot, session, info, config.profile).suite),
    readSpareMark: () => readSpareMark(session),
    writeSpareMark: (spareKeys) => writeSpareMark(session, spareKeys),
    destroySpareMark: () => destroy(() => destroySpareMark(session)),
    close: () => {
      if (isOpen) session.close();
    },
  };
}

/**
 * The profile of an untested HSM only estimates the maximum object size. A token that takes no page gets the
 * root of an empty counter tree instead.
 */
function createPages(session: Session, pages: number, pageBytes: number): void {
  const storage = new Pkcs11Storage(session);
  if (storage.format === KEY_OBJECTS || pageBytes < PAGE_BYTES_MIN) {
    createTree(storage);
    return;
  }
  try {
    createPageStore(storage, pages, pageBytes);
  } catch (error) {
    const most = error instanceof HsmError ? largestObject(session, pageBytes) : pageBytes;
    if (most === pageBytes) throw error;
    if (most >= PAGE_BYTES_MIN) createPageStore(storage, pages, most);
    else
      createTree(most >= MERKLE_ROOT_BYTES ? storage : new Pkcs11Storage(session, { format: KEY_OBJECTS }));
  }
}

function readBackPages(storage: Pkcs11Storage): PagesFacts | undefined {
  const found = storage.findAll();
  if (isUncreated(found)) return undefined;
  const merkleRoot = newestMerkleRoot(found)?.merkleRoot;
  if (merkleRoot !== undefined) return { pages: 0, pageBytes: 0, sequence: merkleRoot.sequence };
  const { root, sequence } = prove(verifiedIn(found));
  return { pages: root.pages.length, pageBytes: root.pageBytes, sequence };
}

/** Performs all steps for a node's token at once, for development and tests. */
export function createNodeKeys(
  config: TokenConfig & { readonly pages?: number; readonly idPrefix?: string },
): KeyFacts[] {
  const creation = openCreation(config);
  try {
    creation.probe();
    const specs = Object.values(NODE_KEYS);
    for (const spec of specs) creation.createKey(spec, config.idPrefix);
    const facts = specs.map((spec) => creation.readBack(spec));
    creation.createPages(config.pages);
    return facts;
  } finally {
    creation.close();
  }
}
