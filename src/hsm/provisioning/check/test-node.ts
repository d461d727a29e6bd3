/**
 * Gives a token the keys and counters of a node for the duration of a test. The keys have a special CKA_ID,
 * so that the keys of an interrupted check can be removed, and a node's real keys never are.
 */

import { fail } from '#protocol/base';
import { type Handle, P11, type Session } from '../../pkcs11/binding/pkcs11.ts';
import { NODE_KEYS } from '../../pkcs11/keys/roles.ts';
import type { TokenConfig } from '../../pkcs11/token.ts';
import { createNodeKeys } from '../creation.ts';
import { inSession } from '../in-session.ts';
import { type Contents, inspectToken } from '../inspect.ts';

const TEST_ID_PREFIX = 'check of ';

const text = (session: Session, object: Handle, type: number): string =>
  Buffer.from(session.read(object, type)).toString();

/** A module may ignore parts of a search, so each label is read back. */
const findByLabel = (session: Session, label: string): Handle[] =>
  session.find({ [P11.CKA_LABEL]: label }).filter((object) => text(session, object, P11.CKA_LABEL) === label);

export const keysOfNode = (session: Session): Handle[] =>
  Object.values(NODE_KEYS).flatMap(({ label }) => findByLabel(session, label));
export const countersOfNode = (session: Session): Handle[] => findByLabel(session, 'holdfast-counters');

/**
 * Removes the keys and counters of a test. It does nothing unless all node keys in the token were made by a test.
 */
export function removeTestNode(session: Session): void {
  const keys = keysOfNode(session);
  if (keys.length === 0 || keys.some((key) => !text(session, key, P11.CKA_ID).startsWith(TEST_ID_PREFIX)))
    return;
  // Destroy the keys last, because only they show that the counters belong to a test.
  for (const object of [...countersOfNode(session), ...keys]) session.destroy(object);
}

/** @throws `configuration` if the token has keys or counters of a node */
export async function withTestNode<T>(config: TokenConfig, use: () => T | Promise<T>): Promise<T> {
  if (inSession(config, (session) => keysOfNode(session).length + countersOfNode(session).length) > 0)
    fail('configuration', 'only a token without keys and counters of a node can be tried in full');
  try {
    createNodeKeys({ ...config, pages: 1, idPrefix: TEST_ID_PREFIX });
    return await use();
  } finally {
    inSession(config, removeTestNode);
  }
}

/** For a report on an untested HSM: shows which attributes it gives to keys, and which misuse it allows. */
export const inspectTestNode = (config: TokenConfig): Promise<Contents> =>
  withTestNode(config, () => inspectToken(config));
