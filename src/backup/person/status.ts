/** Reports the state of this device's account (account.ts). */
import { type AccountStatus, tellAccount } from './account.ts';
import { warnOfEarlierKey } from './earlier.ts';
import type { DeviceHome } from './home.ts';
import type { Say } from './say.ts';
import { visit } from './visit.ts';

export type { AccountStatus };

/** @throws `no-quorum` */
export function tellStatus(home: DeviceHome, say: Say): Promise<AccountStatus> {
  return visit(home, say, async (session) => {
    await warnOfEarlierKey(session.client, say);
    return tellAccount(session, session.client.passkeys());
  });
}
