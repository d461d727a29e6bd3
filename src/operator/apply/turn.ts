/**
 * Lets only one node of a fleet be installed at a time, although its admins share no machine and no login.
 *
 * An admin first raises a flag on their own node, and then reads the flags and the readiness of the others. Of two who
 * do that at once, at least one sees the other's flag, lowers their own, and tries again after a random pause. The flag
 * stays up until the node serves again, and while the node is down it is not ready.
 */
import { fail } from '#protocol/base';

export interface TurnOptions {
  readonly name: string;
  raiseFlag(): Promise<void>;
  lowerFlag(): Promise<void>;
  /** Lists why the node must not be installed now. */
  obstacles(): Promise<readonly string[]>;
  /** Waits for a random time. @returns false if the time for waiting is over */
  pause(): Promise<boolean>;
  say(line: string): void;
}

/**
 * Waits until the node may be installed, and returns with its flag raised.
 * @throws `cooling-off` if that takes too long
 */
export async function takeTurn(options: TurnOptions): Promise<void> {
  const { name, pause, say } = options;
  let shownReason = '';
  for (;;) {
    const obstacles = await tryToTakeTurn(options);
    if (obstacles.length === 0) return;
    const reason = obstacles.join(', and ');
    if (reason !== shownReason) say(`${name} waits, because ${reason}.`);
    shownReason = reason;
    if (!(await pause()))
      fail(
        'cooling-off',
        `${name} is left as it is, because ${reason}. Run this again later. To go on without a node that stays down, pass --without NODE`,
      );
  }
}

/** @returns the obstacles. If there are none, the flag stays raised. */
async function tryToTakeTurn({ raiseFlag, lowerFlag, obstacles }: TurnOptions): Promise<readonly string[]> {
  // Look before raising the flag, so that an admin who only waits hinders nobody.
  const before = await obstacles();
  if (before.length > 0) return before;
  await raiseFlag();
  const after = await obstacles();
  if (after.length > 0) await lowerFlag();
  return after;
}
