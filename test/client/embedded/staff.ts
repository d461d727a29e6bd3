import type { Owner } from '../../../src/client/index.ts';
import type { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { encodeJson, signedStatement } from '../../../src/protocol/exports/api.ts';
import { readClaim } from '../../../src/protocol/exports/registration.ts';
import { trustStaff } from '../reset-order.ts';

/**
 * Lets the nodes trust two of the tenant's staff until the test ends.
 * @returns a function that gives the text of a reset order that both have signed
 */
export function trustStaffOf(fleet: MemoryFleet): (user: string, claim: string) => Promise<string> {
  const orderFor = trustStaff();
  return async (user, claim) => {
    const vault = await fleet.connect(user);
    const order = orderFor(vault.account.id, { publicKey: readClaim(claim) } as Owner, fleet.nowMs);
    const statements = order.statementsFor(vault.fleet.fleet.id);
    return statements.map((signed) => JSON.stringify(encodeJson(signedStatement, signed))).join('\n');
  };
}
