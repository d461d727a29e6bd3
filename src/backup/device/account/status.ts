/** Reports the state of this device's account: its screen and alerts, and what each node says (account.ts). */
import { requireRecord } from '#protocol/base';
import { isTolerable } from '../fleet/candidate-fleets.ts';
import { withSession } from '../fleet/connect.ts';
import type { DeviceHome } from '../home.ts';
import type { Log } from '../ui.ts';
import { type AccountStatus, describeAccount, opensKeyOf, warnOfEarlierKey } from './account.ts';
import { type DeviceState, readDeviceState } from './alerts.ts';

export type { AccountStatus };

export type DeviceStatus = AccountStatus & Pick<DeviceState, 'screen' | 'alerts' | 'methods'>;

const ANNOUNCED =
  'warning: somebody has announced a change of this account. To see and stop it: holdfast cancel';

/**
 * Reads the account's status from the fleet.
 * @throws `no-quorum`, `record-lost`
 */
export function readStatus(home: DeviceHome, log: Log): Promise<DeviceStatus> {
  return withSession(home, log, async (session) => {
    const overview = await session.vault.account.overview();
    const { passcode, waiting } = overview;
    if (passcode.lost && waiting.length > 0) log(ANNOUNCED);
    requireRecord(passcode);
    const [first, ...others] = overview.methods;
    if (first?.method.kind === 'passcode') {
      const earlier = others.filter(
        ({ registration }) => !opensKeyOf(registration, first.registration.core.ownerKey),
      );
      warnOfEarlierKey(
        earlier.map(({ method }) => method.kind),
        log,
      );
    }
    if (overview.unmoved.length > 0)
      log('warning: a part of this account is still in a fleet that is being retired: holdfast move');
    const { screen, alerts, methods } = await readDeviceState(home, session).catch((error: unknown) => {
      if (!isTolerable(error)) throw error;
      log(`warning: this shows one fleet only, and no alerts: ${error.message}`);
      if (waiting.length > 0) log(ANNOUNCED);
      return { screen: 'unavailable', alerts: [], methods: [] } as const;
    });
    return { ...describeAccount(session, overview), screen, alerts, methods };
  });
}
