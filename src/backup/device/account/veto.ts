/**
 * Tells the person when this device's files can do too much or too little. They should cancel announced changes, and
 * approve none. Any unlock mends both, because the account then gets the current cancel key.
 */
import { cancelsEverywhere } from '#client/internal';
import type { Session } from './session.ts';

const CANNOT_CANCEL =
  'this device cannot cancel a reset or a deletion without asking you, because your recovery code has changed or is being moved. Run: holdfast key --adopt';
const CAN_DELETE =
  "warning: whoever reads this device's files can delete your backup key at once. To take that power from them, run: holdfast key --adopt";

/** Returns the risk that this device has lost its veto, if it has. It sends no request. */
export async function lostVeto({ account }: Session): Promise<readonly string[]> {
  const reading = await account.lastReading();
  const key = (await account.ownerKeys()).find(({ owner }) => owner === reading?.owner);
  if (reading === undefined || key?.status !== 'active' || key.ownerScalar !== '') return [];
  return cancelsEverywhere(key.cancelMethod, reading) ? [] : [CANNOT_CANCEL];
}

/** Warns if the files have the owner key although a cancel key would do, as those of release 0.9 have. */
export async function warnOfOwnerKey({ account, log }: Session): Promise<void> {
  const { owner, methods, alerts } = account.state;
  const key = (await account.ownerKeys()).find((known) => known.owner === owner);
  if (key === undefined || key.ownerScalar === '' || key.isSaved) return;
  // These alerts name the command that must come first.
  const mustWait = alerts.some(({ kind }) =>
    ['unfinished-rotation', 'interrupted-change', 'fleet-retiring', 'fleet-restored'].includes(kind),
  );
  if (!mustWait && methods.some(({ kind }) => kind === 'recovery-code')) log(CAN_DELETE);
}
