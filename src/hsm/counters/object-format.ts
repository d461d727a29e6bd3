/**
 * The PKCS#11 objects that carry the sealed values of objects.ts. Most tokens have data objects. Those that
 * have none (AWS CloudHSM, NSS) get AES keys that nobody uses, with the value in CKA_ID. CloudHSM's manual
 * limits an id to 128 bytes and a label to 127 characters (pkcs11-certificate-storage-attributes.html). The
 * root of a counter tree has 111 bytes, so it fits an id but not, as text, a label. Pages fit neither.
 */
import { randomBytes } from 'node:crypto';
import { equalBytes, fail, utf8 } from '#protocol/base';
import { answerOf } from '../pkcs11/binding/failure.ts';
import { type Handle, HsmError, P11, type Session, type Template } from '../pkcs11/binding/pkcs11.ts';
import { judge } from '../pkcs11/capabilities/refusal.ts';
import { type Kind, MERKLE_ROOT_BYTES } from './objects.ts';

const LABEL = 'holdfast-counters';

export interface ObjectFormat {
  readonly name: 'data' | 'key';
  /** The attribute that holds the value. */
  readonly attribute: number;
  /**
   * The template that finds the objects. A module may ignore parts of it, and keys do not state their kind.
   */
  search(kind?: Kind): Template;
  /** @param persistent false for a session object */
  create(session: Session, kind: Kind, value: Uint8Array, persistent: boolean): Handle;
}

const DATA_OBJECTS: ObjectFormat = {
  name: 'data',
  attribute: P11.CKA_VALUE,
  search: (kind) => ({
    [P11.CKA_CLASS]: P11.CKO_DATA,
    [P11.CKA_LABEL]: LABEL,
    ...(kind && { [P11.CKA_APPLICATION]: `holdfast ${kind}` }),
  }),
  create: (session, kind, value, persistent) =>
    session.create({
      ...DATA_OBJECTS.search(kind),
      ...(!persistent && { [P11.CKA_LABEL]: 'holdfast-probe' }),
      [P11.CKA_TOKEN]: persistent,
      [P11.CKA_PRIVATE]: true,
      [P11.CKA_VALUE]: value,
    }),
};

export const KEY_OBJECTS: ObjectFormat = {
  name: 'key',
  attribute: P11.CKA_ID,
  search: () => ({ [P11.CKA_CLASS]: P11.CKO_SECRET_KEY, [P11.CKA_LABEL]: LABEL }),
  // Generate the key instead of importing one, because devices in FIPS mode do not import keys in clear.
  create: (session, _kind, value, persistent) =>
    session.generateKey(
      { mechanism: P11.CKM_AES_KEY_GEN },
      {
        [P11.CKA_TOKEN]: persistent,
        [P11.CKA_PRIVATE]: true,
        [P11.CKA_LABEL]: persistent ? LABEL : 'holdfast-probe',
        [P11.CKA_ID]: value,
        [P11.CKA_SENSITIVE]: true,
        [P11.CKA_EXTRACTABLE]: false,
        [P11.CKA_VALUE_LEN]: 32,
      },
    ),
};

export const isOurLabel = (label: Uint8Array): boolean => equalBytes(label, utf8(LABEL));

const labelled = (session: Session, format: ObjectFormat): Handle[] =>
  session.find(format.search()).filter((handle) => isOurLabel(session.read(handle, P11.CKA_LABEL)));

/**
 * Returns the objects to destroy when a token is retired: the keys that carry counters, or else all data objects.
 */
export function objectsOfCounters(session: Session): Handle[] {
  const keys = labelled(session, KEY_OBJECTS);
  return keys.length > 0 ? keys : session.find({ [P11.CKA_CLASS]: P11.CKO_DATA });
}

/**
 * Returns the format of the token's counter objects. If there are none, probes for a format that the token accepts.
 */
export function formatOf(session: Session): ObjectFormat {
  if (labelled(session, KEY_OBJECTS).length > 0) return KEY_OBJECTS;
  try {
    if (session.find(DATA_OBJECTS.search()).some((handle) => isOurLabel(session.read(handle, P11.CKA_LABEL))))
      return DATA_OBJECTS;
  } catch (error) {
    // A token without data objects may refuse to search for them.
    if (!(error instanceof HsmError)) throw error;
  }
  return probeObjectFormat(session);
}

/**
 * Finds out with session objects which format the token accepts. Creating a key serves as a control experiment: it
 * shows whether the HSM refuses data objects or is failing.
 * @throws `token-unsuitable` naming the calls that it refuses
 */
export function probeObjectFormat(session: Session): ObjectFormat {
  let asKey: HsmError | undefined;
  const tryKey = (): void => {
    try {
      tryFormat(session, KEY_OBJECTS);
    } catch (error) {
      if (error instanceof HsmError) asKey = error;
      throw error;
    }
  };
  try {
    return judge(() => tryFormat(session, DATA_OBJECTS), tryKey).refusal ? KEY_OBJECTS : DATA_OBJECTS;
  } catch (asData) {
    if (!(asData instanceof HsmError) || asData.isTimeout || asKey === undefined) throw asData;
    const tried = `no private data object (${asData.message}), and no AES key with a CKA_ID of ${MERKLE_ROOT_BYTES} bytes (${asKey.message})`;
    return fail('token-unsuitable', `the token has no place for counters: ${tried}`, answerOf(asKey));
  }
}

function tryFormat(session: Session, format: ObjectFormat): void {
  const value = randomBytes(MERKLE_ROOT_BYTES);
  const handle = format.create(session, 'tree', value, false);
  const isSame = equalBytes(session.read(handle, format.attribute), value);
  session.destroy(handle);
  if (!isSame)
    throw new HsmError('C_GetAttributeValue', { message: 'it returns another value' }, 'a test object');
}
