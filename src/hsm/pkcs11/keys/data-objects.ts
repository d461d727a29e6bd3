/**
 * Keeps short values in a token, each as a private data object with a name. The witness uses it to notice if
 * its folder was rolled back (src/transparency/witness/cosigner/rollback-guard.ts), and custodians for their cards (hsm/provisioning/smart-card.ts).
 * `keep` creates the new value before it destroys older ones. After a crash in between both exist, and the
 * caller takes the later one by its contents. Objects that a crash left incomplete are ignored and removed.
 *
 * Tokens of class `host` keep objects as files. If somebody rolls back these files too, nobody notices.
 * Somebody who has the PIN can change a value, but they can sign anything anyway.
 */
import { equalBytes, fail, utf8 } from '#protocol/base';
import { type Handle, P11, type Session, type Template } from '../binding/pkcs11.ts';

const LABEL = 'holdfast-kept';

const OURS = { [P11.CKA_CLASS]: P11.CKO_DATA, [P11.CKA_LABEL]: LABEL };
const named = (name: string) => ({ ...OURS, [P11.CKA_APPLICATION]: name });

/**
 * Whether an object really has the string attributes of a search template. Some modules ignore attributes in
 * searches.
 */
function matches(session: Session, handle: Handle, template: Template): boolean {
  const texts = Object.entries(template).filter(([, value]) => typeof value === 'string');
  return texts.every(([type, text]) => equalBytes(session.read(handle, Number(type)), utf8(String(text))));
}

const find = (session: Session, template: Template): Handle[] =>
  session.find(template).filter((handle) => matches(session, handle, template));

/** Returns all complete values of this name, or of every name. After a crash, a name may have two. */
export function readValues(session: Session, name?: string): Uint8Array[] {
  return find(session, name === undefined ? OURS : named(name))
    .map((handle) => session.read(handle, P11.CKA_VALUE))
    .filter(({ length }) => length > 0);
}

/** Stores a value. When it returns, the token has this value and no other of the name. */
export function writeValue(session: Session, name: string, value: Uint8Array): void {
  const before = [...find(session, named(name)), ...incomplete(session)];
  const created = session.create({
    ...named(name),
    [P11.CKA_TOKEN]: true,
    [P11.CKA_PRIVATE]: true,
    [P11.CKA_VALUE]: value,
  });
  // On a full disk SoftHSM reports success for an object that it has not written.
  if (!equalBytes(session.read(created, P11.CKA_VALUE), value) || !matches(session, created, named(name)))
    fail('token-unavailable', 'the token reported a write as done, and does not have it', { name });
  for (const handle of before) session.destroy(handle);
}

/**
 * Finds the objects that have a class and nothing else. They remain if a process is killed while SoftHSM
 * creates an object.
 */
function incomplete(session: Session): Handle[] {
  const nameless = find(session, { [P11.CKA_CLASS]: P11.CKO_DATA, [P11.CKA_LABEL]: '' });
  return nameless.filter((handle) => session.read(handle, P11.CKA_VALUE).length === 0);
}
