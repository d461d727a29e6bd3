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
import { isFull, isUnknown } from '../pkcs11/binding/failure.ts';
import { findToken } from '../pkcs11/binding/find.ts';
import { type CallHook, HsmError, Module, P11, type Session } from '../pkcs11/binding/pkcs11.ts';
import { chooseProfile, describeToken, type Findings, probeToken } from '../pkcs11/capabilities/probe.ts';
import { findKey, type KeyFacts, readBack } from '../pkcs11/keys/keys.ts';
import { type KeySpec, NODE_KEYS } from '../pkcs11/keys/roles.ts';
import { sign } from '../pkcs11/keys/sign.ts';
import { probeCopies } from '../pkcs11/shares/copy.ts';
import type { TokenConfig } from '../pkcs11/token.ts';
import { ACCOUNTS_DEFAULT, pagesFor } from './capacity.ts';
import { checkCapabilities } from './check/capabilities.ts';
import { largestObject } from './check/storage.ts';
import { createPageStore, createTree, isUncreated } from './create-counters.ts';
import { type Misuse, type Targets, tryMisuse } from './misuse.ts';
import { createKey, destroyKey } from './new-key.ts';
import { tryNodeKeys } from './node-keys.ts';
import { destroySpareMark, readSpareMark, writeSpareMark } from './spare-mark.ts';
import { TrialSession } from './trial-session.ts';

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
  /** Lists everything that a node needs and the token lacks. `probe` stops at the first such thing. */
  listLacking(): string[];
  /** Describes the HSM by its profile, without trying anything. */
  describe(): Omit<Findings, 'suite'>;
  /** Whether any object has this label, also one half of a key pair. */
  has(spec: KeySpec): boolean;
  /** @throws `configuration` if an object has this label */
  createKey(spec: KeySpec, idPrefix?: string): void;
  /** @throws `token-unsuitable` naming the wrong attribute */
  readBack(spec: KeySpec): KeyFacts;
  /**
   * Creates the counters: pages if they fit, and otherwise the root of a tree. The tag secret must exist.
   * @param pages by default as many as the accounts need
   */
  createPages(pages?: number, accounts?: number): void;
  /**
   * @returns undefined if there is no store, or only an interrupted creation
   * @throws `token-unsuitable` if the store is incomplete
   */
  readBackPages(): PagesFacts | undefined;
  /**
   * Attempts key misuse that the token should refuse even to somebody with its PIN.
   * @param targets the keys to try it on; by default those of a node, which must all exist
   */
  tryMisuse(targets?: Targets): Misuse[];
  /** Number of objects of any kind in the token. */
  objects(): number;
  sign(spec: KeySpec, bytes: Uint8Array): Uint8Array;
  /** Destroys a key for good. Does nothing if there is none. */
  destroyKey(spec: KeySpec): void;
  /**
   * Destroys the counters: all data objects, and the key objects that hold counters on tokens without data objects.
   */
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
export function openCreation(
  config: TokenConfig & { readonly isTrial?: boolean },
  hook?: CallHook,
): Creation {
  const module = new Module(config.module, config.initString, hook);
  // Do not search by slot: SoftHSM moves a token to another one when it is initialised.
  const { slot, info } = findToken(module, { label: config.label, serial: config.serial });
  const opened = module.openSession({ slot, info }, config.pin);
  const session = config.isTrial ? new TrialSession(module, opened.handle) : opened;
  const profile = chooseProfile(info, config.profile);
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
    listLacking: () =>
      checkCapabilities(session, module.mechanisms(slot), profile)
        .trials.filter(({ needed, works }) => needed && works === false)
        .map(({ found }) => found),
    describe: () => describeToken(info, config.profile),
    createKey: (spec, idPrefix) => createKey(session, spec, idPrefix),
    has: (spec) => session.find({ [P11.CKA_LABEL]: spec.label }).length > 0,
    readBack: (spec) => readBack(session, spec),
    createPages: (pages, accounts = ACCOUNTS_DEFAULT) =>
      createCounters(session, (bytes) => pages ?? pagesFor(accounts, bytes), profile.pageBytes),
    readBackPages: () => readBackPages(new Pkcs11Storage(session)),
    tryMisuse: (targets) => {
      const suite =
        targets === undefined ? probeToken(module, slot, session, info, config.profile).suite : undefined;
      // First check that each key works. A key from a vendor's tool may lack a permission, and would then
      // refuse every misuse, but its proper use too.
      if (suite !== undefined) tryNodeKeys(session, suite);
      return tryMisuse(session, targets, suite, (look) => session.withoutLogin(config.pin, look));
    },
    objects: () => session.storedObjects().length,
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
 * Creates the counters as pages if they fit, and otherwise as a tree. It finds the limits by writing, because
 * the profile of an untested HSM only estimates the largest object, and few tokens state their free space.
 * @param pagesOf how many pages of this size are wanted; undefined if no number is enough
 */
function createCounters(
  session: Session,
  pagesOf: (pageBytes: number) => number | undefined,
  pageBytes: number,
): void {
  const storage = new Pkcs11Storage(session, pageBytes < MERKLE_ROOT_BYTES ? { format: KEY_OBJECTS } : {});
  const takesPages = storage.format !== KEY_OBJECTS && pageBytes >= PAGE_BYTES_MIN;
  const pages = takesPages ? pagesOf(pageBytes) : undefined;
  try {
    if (pages === undefined) createTree(storage);
    else createPageStore(storage, pages, pageBytes);
  } catch (error) {
    if (!(error instanceof HsmError) || storage.format === KEY_OBJECTS) throw error;
    const largest = largestObject(session, pageBytes);
    if (largest < pageBytes) createCounters(session, pagesOf, largest);
    else if (isFull(error) || isUnknown(error)) createTree(storage);
    else throw error;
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
