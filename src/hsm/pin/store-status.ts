/**
 * Tells `holdfast custodian give` whether the host has stored the PIN. That is known only after the login,
 * when the unlock socket has closed, so the status is written to a file beside the socket.
 */
import { readFileSync, rmSync } from 'node:fs';
import { writeAtomically } from '#platform/system';
import * as v from '#protocol/schema';

const pinStoreStatus = v.strictObject({
  state: v.picklist(['pending', 'stored', 'failed']),
  why: v.optional(v.string()),
});
export type PinStoreStatus = v.Output<typeof pinStoreStatus>;

const fileBeside = (socket: string): string => `${socket}.status`;

/** @param status undefined if the host is not to store its PIN */
export function writePinStoreStatus(socket: string, status: PinStoreStatus | undefined): void {
  try {
    // Remove the old file first, so that a full disk cannot leave the success of an earlier start in place.
    if (status?.state !== 'stored') rmSync(fileBeside(socket), { force: true });
    if (status !== undefined) writeAtomically(fileBeside(socket), JSON.stringify(status));
  } catch {
    // Ignore the error, because the node must run anyway. The custodian's command then reports that it has no
    // confirmation.
  }
}

export function readPinStoreStatus(socket: string): PinStoreStatus | undefined {
  try {
    return v.parse(pinStoreStatus, JSON.parse(readFileSync(fileBeside(socket), 'utf8')));
  } catch {
    return undefined;
  }
}
