/**
 * The mark by which a token remembers the spare that it certified. It is an AES key that nobody uses, with
 * the spare's public keys in CKA_ID, because not every HSM has data objects. It is no counter object, so a
 * ceremony writes it without taking the token from the running node.
 */
import { equalBytes, fail, utf8 } from '#protocol/base';
import { P11, type Session } from '../pkcs11/binding/pkcs11.ts';

const SPARE_MARK = 'holdfast-spare';

/** Finds the marks, and reads each label back, because some modules ignore attributes in searches. */
const findMarks = (session: Session) =>
  session
    .find({ [P11.CKA_CLASS]: P11.CKO_SECRET_KEY, [P11.CKA_LABEL]: SPARE_MARK })
    .filter((handle) => equalBytes(session.read(handle, P11.CKA_LABEL), utf8(SPARE_MARK)));

/** @returns undefined if the token has certified no spare */
export function readSpareMark(session: Session): Uint8Array | undefined {
  const [mark, second] = findMarks(session);
  if (second !== undefined) fail('alarm', 'the token is marked with two spares');
  return mark && session.read(mark, P11.CKA_ID);
}

/** @throws `not-allowed` if the token has a mark */
export function writeSpareMark(session: Session, spareKeys: Uint8Array): void {
  if (findMarks(session).length > 0) fail('not-allowed', 'the token has certified a spare already');
  session.generateKey(
    { mechanism: P11.CKM_AES_KEY_GEN },
    {
      [P11.CKA_TOKEN]: true,
      [P11.CKA_PRIVATE]: true,
      [P11.CKA_LABEL]: SPARE_MARK,
      [P11.CKA_ID]: spareKeys,
      [P11.CKA_SENSITIVE]: true,
      [P11.CKA_EXTRACTABLE]: false,
      [P11.CKA_VALUE_LEN]: 32,
    },
  );
}

export function destroySpareMark(session: Session): void {
  for (const mark of findMarks(session)) session.destroy(mark);
}
