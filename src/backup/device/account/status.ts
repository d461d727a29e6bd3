/** Reports the state of this device's account (account.ts). */
import { withSession } from '../fleet/connect.ts';
import type { DeviceHome } from '../home.ts';
import type { Log } from '../ui.ts';
import { type AccountStatus, readAccountStatus, warnOfEarlierKey } from './account.ts';

export type { AccountStatus };

/** @throws `no-quorum` */
export function readStatus(home: DeviceHome, log: Log): Promise<AccountStatus> {
  return withSession(home, log, async (session) => {
    const ways = await session.client.activeWays();
    warnOfEarlierKey(ways, log);
    const passkeys = ways.flatMap(({ passkey }) => passkey ?? []);
    return readAccountStatus(session, Promise.resolve(passkeys));
  });
}
