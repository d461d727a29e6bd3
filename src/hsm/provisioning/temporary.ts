/**
 * Token objects that are made only to see whether the HSM takes them. They have one label, so that nothing of
 * an interrupted trial stays in the token.
 */

import { type Handle, P11, type Session, type Template } from '../pkcs11/binding/pkcs11.ts';

export const TEMPORARY_LABEL = 'holdfast-check';
export const TEMPORARY = { [P11.CKA_TOKEN]: true, [P11.CKA_LABEL]: TEMPORARY_LABEL };

export const labelOf = (session: Session, object: Handle): string =>
  Buffer.from(session.read(object, P11.CKA_LABEL)).toString();

export const sweep = (session: Session): void =>
  destroyLabelled(session, TEMPORARY, (label) => label === TEMPORARY_LABEL);

/**
 * Destroys the objects that a search finds.
 * @param isMeant checks each object's label, so that a search that ignores labels cannot destroy a node's
 * keys
 */
export function destroyLabelled(
  session: Session,
  search: Template,
  isMeant: (label: string) => boolean,
): void {
  // In a YubiHSM a key pair is one object. So the private halves go first, and a new search finds what is left.
  for (const template of [{ ...search, [P11.CKA_CLASS]: P11.CKO_PRIVATE_KEY }, search])
    for (const object of session.find(template))
      if (isMeant(labelOf(session, object))) session.destroy(object);
}
