/**
 * Creates a node's objects in a token, inspects them, and removes them, for a report on an untested HSM. It shows which
 * attributes the HSM gives to keys, and which misuse it allows.
 */
import { fail } from '../../../protocol/base/errors.ts';
import { createNodeKeys, openCreation } from '../creation.ts';
import { type Contents, inspectToken } from '../inspect.ts';
import { NODE_KEYS } from '../roles.ts';
import type { TokenConfig } from '../token.ts';

/** @throws `configuration` if the token is not empty, because the cleanup must remove only our objects */
export function rehearseNode(config: TokenConfig): Contents {
  const creation = openCreation(config);
  try {
    const objects = creation.objects();
    if (objects > 0) fail('configuration', 'only an empty token can be tried in full', { objects });
    try {
      createNodeKeys({ ...config, pages: 1 });
      return inspectToken(config);
    } finally {
      creation.destroyData();
      for (const spec of Object.values(NODE_KEYS)) creation.destroyKey(spec);
    }
  } finally {
    creation.close();
  }
}
