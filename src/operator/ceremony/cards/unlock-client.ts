/** The custodian's side of the unlock socket (unlock-socket.ts): asks for its state, and gives a share. */
import { lstatSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname } from 'node:path';
import {
  formatLine,
  IDLE_MS,
  linesOf,
  type PinProtection,
  readLine,
  refusal,
  type UnlockState,
  unlockState,
} from '#hsm/config';
import { fail, type Secret } from '#protocol/base';
import * as v from '#protocol/schema';

/**
 * Asks for the state of the unlock socket.
 * @throws `missing` if no program waits there; `malformed` if it has another version
 */
export const readUnlockState = (path: string): Promise<UnlockState> => exchange(path, undefined);

/**
 * Gives a share.
 * @param announced the way of storing the PIN on the host that the custodian was told about, if any
 * @returns the unlock socket's state afterwards
 * @throws the reason why the share was refused, or as `readUnlockState`
 */
export const giveShare = (
  path: string,
  share: Secret<string>,
  announced?: PinProtection,
): Promise<UnlockState> => exchange(path, share, announced);

async function exchange(
  path: string,
  share: Secret<string> | undefined,
  announced?: PinProtection,
): Promise<UnlockState> {
  requireSafeSocket(path);
  const socket = connect(path);
  socket.setTimeout(IDLE_MS, () => socket.destroy());
  using cleanup = new DisposableStack();
  cleanup.defer(() => socket.destroy());
  const lines = linesOf(socket);
  const next = async () =>
    (await lines().catch(() => undefined)) ?? fail('missing', 'nobody waits for custodians there any more');
  const before = readLine(unlockState, await next());
  if (share === undefined) return before;
  if (before.storesPin !== announced)
    fail(
      'not-allowed',
      'the host has changed whether or how it stores the PIN, and got no share: begin again',
    );
  socket.write(formatLine({ share: share.reveal() }));
  const answer = readLine(v.union([unlockState, refusal]), await next());
  if (!('error' in answer)) return answer;
  return fail(answer.error.code, answer.error.message, answer.error.evidence);
}

/**
 * Refuses a socket that somebody else could have put there to get the share.
 * @throws `not-allowed`
 */
function requireSafeSocket(path: string): void {
  const socket = lstatSync(path, { throwIfNoEntry: false });
  if (!socket?.isSocket()) return fail('missing', 'no program waits for custodians there', { socket: path });
  const { uid, mode } = lstatSync(dirname(path));
  if ((uid !== 0 && uid !== socket.uid) || (mode & 0o022) !== 0)
    fail('not-allowed', 'others may have put this socket there: give no share to it', {
      folder: dirname(path),
    });
}
