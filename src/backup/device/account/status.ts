/** Reports the state of this device's account (account.ts). */
import { requireRecord } from '#protocol/base';
import { withSession } from '../fleet/connect.ts';
import { conflictWarning, describeSnapshot } from '../format-restore.ts';
import type { DeviceHome } from '../home.ts';
import type { Log } from '../ui.ts';
import { type AccountStatus, describeAccount, opensKeyOf, warnOfEarlierKey } from './account.ts';

export type { AccountStatus };

/** @throws `no-quorum`, `record-lost` */
export function readStatus(home: DeviceHome, log: Log): Promise<AccountStatus> {
  return withSession(home, log, async (session) => {
    const overview = await session.vault.account.overview();
    const { passcode, conflicts } = overview;
    if (passcode.lost && overview.waiting.length > 0)
      log('warning: somebody has announced a change of this account. To see and stop it: holdfast cancel');
    requireRecord(passcode);
    if (passcode.fromSnapshot) log(`warning: ${describeSnapshot(passcode.fromSnapshot)}`);
    if (conflicts) log(`warning: ${conflictWarning(conflicts)}`);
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
    return describeAccount(session, overview);
  });
}
