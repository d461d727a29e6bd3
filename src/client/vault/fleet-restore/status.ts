/** Processes each status response from a fleet that has spare HSM tokens (docs/spec/restore.md, "Devices"). */
import { fetchStatus, type SlotStatus } from '#protocol/client';
import { PASSCODE } from '#protocol/registration';
import { isAfterSnapshot } from '#protocol/votes';
import { generationOf } from '../device-state/kept-registration.ts';
import { ignoreFleetFailure } from '../transport/fleet-failure.ts';
import { reconcileIfDue } from './reconcile.ts';
import { keepRecord, loadRecord, type Reader } from './records.ts';
import { restoreAfter } from './restore.ts';

export async function takeRestorableStatus(reader: Reader, first: SlotStatus): Promise<SlotStatus> {
  const { run, client } = reader;
  const { method } = client.place;
  const status = (await reconcileIfDue(reader, first)) ? await run(method, fetchStatus) : first;
  const { registration, proof } = status;
  if (registration === undefined || proof === undefined) return status;

  const isPasscode = method.kind === 'passcode';
  // Save the passcode's record first. Otherwise this device could re-upload a rotation's removals or re-encrypted
  // data without the new key that the rotation made.
  if (!isPasscode && registration.generation > generationOf(await loadRecord(reader, method))) {
    const passcode = await run(PASSCODE, fetchStatus).catch(ignoreFleetFailure);
    // Saving is only a precaution, so skip it: a recovery code must work even if the passcode's slot cannot be
    // read.
    if (passcode === undefined) return status;
    await keepRecord(reader, PASSCODE, passcode);
  }
  await keepRecord(reader, method, status);

  if (!isPasscode || registration.core.tombstone) return status;
  const restore = await restoreAfter(reader, proof, status);
  if (restore === undefined) return status;
  const { takenMs, votes } = restore;
  const isLater = votes && isAfterSnapshot(client.fleet, votes, proof);
  return {
    ...status,
    fromSnapshot: { ...(takenMs !== undefined && { takenMs }), ...(isLater !== undefined && { isLater }) },
  };
}
