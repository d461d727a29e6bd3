/** Prints the tag that a node's token makes of a string: node tag.ts MODULE LABEL PIN HEX. disk.ts runs it. */

import { findToken } from '../../src/hsm/pkcs11/binding/find.ts';
import { Module, P11 } from '../../src/hsm/pkcs11/binding/pkcs11.ts';
import { findKey } from '../../src/hsm/pkcs11/keys/keys.ts';
import { NODE_KEYS } from '../../src/hsm/pkcs11/keys/roles.ts';
import { Secret } from '../../src/protocol/base/secret.ts';

const [path = '', label = '', pin = '', text = ''] = process.argv.slice(2);
const module = new Module(path);
const session = module.openSession(findToken(module, { label }), new Secret(pin));
const tag = session.sign(
  { mechanism: P11.CKM_SHA256_HMAC },
  findKey(session, NODE_KEYS.tags),
  Buffer.from(text, 'hex'),
  32,
);
process.stdout.write(Buffer.from(tag).toString('hex'));
session.close();
module.finalize();
