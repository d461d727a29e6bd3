/**
 * Reports what is in a token, for `holdfast token check`: its mechanisms, every object with its attributes, the
 * keys, and the counters. It changes nothing, and reports problems as findings. The folder check/ tests the HSM's
 * capabilities. Calls block.
 */
import * as graphene from 'graphene-pk11';
import { HoldfastError } from '#protocol/base';
import { inspectPages } from '../counters/pages/open-pages.ts';
import { Pkcs11Storage } from '../counters/token-objects.ts';
import { inspectMerkleRoot } from '../counters/tree/open-tree.ts';
import { constantName } from '../pkcs11/binding/constants.ts';
import { asRefusal } from '../pkcs11/binding/failure.ts';
import { findToken, type OpenConfig } from '../pkcs11/binding/find.ts';
import { type FoundToken, Module, type Session } from '../pkcs11/binding/pkcs11.ts';
import { probeToken } from '../pkcs11/capabilities/probe.ts';
import { type KeyFacts, readBack } from '../pkcs11/keys/keys.ts';
import { type KeySpec, NODE_KEYS } from '../pkcs11/keys/roles.ts';
import { type Misuse, tryMisuse } from './misuse.ts';

/** A result, or the reason why there is none. */
export type Finding<T> = { readonly found: T } | { readonly problem: string };

export interface ObjectReport {
  /** CKO_* without the prefix. */
  readonly class: string;
  readonly label: string;
  /** The boolean attributes that the object has. */
  readonly attributes: Readonly<Record<string, boolean>>;
}

export interface CountersReport {
  /** 0 if the counters are outside of the token. */
  readonly pages: number;
  readonly slots: number;
  readonly sequence: bigint;
  readonly quarantined: boolean;
}

export interface Contents {
  readonly mechanisms: readonly string[];
  readonly objects: readonly ObjectReport[];
  readonly keys: Readonly<Record<string, Finding<KeyFacts>>>;
  readonly counters: Finding<CountersReport>;
  /** Empty if keys are missing, or if shares do not open in this token. */
  readonly misuse: readonly Misuse[];
}

/** Boolean attributes: CKA_* without the prefix, and as graphene-pk11 calls them. */
const FLAGS = {
  TOKEN: 'token',
  PRIVATE: 'private',
  SENSITIVE: 'sensitive',
  ALWAYS_SENSITIVE: 'alwaysSensitive',
  EXTRACTABLE: 'extractable',
  NEVER_EXTRACTABLE: 'neverExtractable',
  LOCAL: 'local',
  SIGN: 'sign',
  DERIVE: 'derive',
} as const;

/**
 * @param keys by default those of a node; a ceremony passes its own
 * @throws `configuration`, `token-unavailable` if no session can be opened
 */
export function inspectToken(
  config: OpenConfig,
  keys: readonly KeySpec[] = Object.values(NODE_KEYS),
): Contents {
  const module = new Module(config.module, config.initString);
  const token = findToken(module, config);
  const session = module.openSession(token, config.pin);
  try {
    const suite = finding(() => probeToken(module, token.slot, session, token.info, config.profile).suite);
    const found = Object.fromEntries(
      keys.map((spec) => [spec.label, finding(() => readBack(session, spec))]),
    );
    const complete = Object.values(NODE_KEYS).every(({ label }) => 'found' in (found[label] ?? {}));
    return {
      mechanisms: [...module.mechanisms(token.slot)].map((mechanism) => constantName('CKM_', mechanism)),
      objects: objectsIn(module, token),
      keys: found,
      counters: finding(() => countersOf(session)),
      misuse: complete && 'found' in suite ? tryMisuse(session, NODE_KEYS, suite.found) : [],
    };
  } finally {
    session.close();
  }
}

/** Like `inspectToken`, but returns a refusal as a finding. */
export const tryInspect = (config: OpenConfig): Finding<Contents> => finding(() => inspectToken(config));

function finding<T>(look: () => T): Finding<T> {
  try {
    return { found: look() };
  } catch (error) {
    const refused = asRefusal(error);
    if (refused instanceof HoldfastError)
      return { problem: `${refused.message} ${JSON.stringify(refused.evidence)}` };
    throw error;
  }
}

function countersOf(session: Session): CountersReport {
  const storage = new Pkcs11Storage(session);
  const merkleRoot = inspectMerkleRoot(storage);
  if (merkleRoot !== undefined) {
    const { slots, sequence, quarantine: quarantined } = merkleRoot;
    return { pages: 0, slots, sequence, quarantined };
  }
  const { pages, sequence, quarantined } = inspectPages(storage);
  return { pages: pages.count, slots: pages.slots, sequence, quarantined };
}

/** Lists all objects of a token. They are read over a graphene session, which shares this process's login. */
function objectsIn(module: Module, token: FoundToken): ObjectReport[] {
  // Some modules, such as the client of p11-kit, do not load twice. So graphene gets the library that is
  // loaded.
  const slot = module.call(
    'C_GetSlotInfo',
    (library) => new graphene.Slot(token.slot, new graphene.Module(library), library),
  );
  // AWS CloudHSM has no read-only sessions.
  const flags = graphene.SessionFlag.SERIAL_SESSION | graphene.SessionFlag.RW_SESSION;
  const session = module.call('C_OpenSession', () => slot.open(flags));
  try {
    const objects = module.call('C_FindObjects', () => all(session.find({ token: true })));
    return objects.map((object) => module.call('C_GetAttributeValue', () => reportOn(object)));
  } finally {
    module.call('C_CloseSession', () => session.close());
  }
}

function reportOn(object: graphene.SessionObject): ObjectReport {
  const attributes: Record<string, boolean> = {};
  for (const [name, called] of Object.entries(FLAGS)) {
    try {
      attributes[name] = object.getAttribute(called) as boolean;
    } catch {
      // Not every class of object has every attribute. Leave out those that the HSM does not answer.
    }
  }
  const { label } = object.getAttribute({ label: null }) as { label?: string };
  return { class: graphene.ObjectClass[object.class] ?? `${object.class}`, label: label ?? '', attributes };
}

function all<T>(collection: { readonly length: number; items(index: number): T }): T[] {
  return Array.from({ length: collection.length }, (_, i) => collection.items(i));
}
