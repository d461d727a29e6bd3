/**
 * Lets only one node of a fleet be installed at a time, although its admins share no machine and no login.
 *
 * An admin first raises a flag on their own node, and then reads the flags and the readiness of the others. Of two who
 * do that at once, at least one sees the other's flag, lowers their own, and tries again after a random pause. The flag
 * stays up until the node serves again, and while the node is down it is not ready.
 */
import { fail } from '#protocol/base';

export interface Turn {
  readonly name: string;
  announce(): Promise<void>;
  withdraw(): Promise<void>;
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
export async function takeTurn({ name, announce, withdraw, obstacles, pause, say }: Turn): Promise<void> {
  let said = '';
  for (;;) {
    // Look before raising the flag, so that an admin who only waits hinders nobody.
    let found = await obstacles();
    if (found.length === 0) {
      await announce();
      found = await obstacles();
      if (found.length === 0) return;
      await withdraw();
    }
    const why = found.join(', and ');
    if (why !== said) say(`${name} waits, because ${why}.`);
    said = why;
    if (!(await pause()))
      fail(
        'cooling-off',
        `${name} is left as it is, because ${why}. Run this again later. To go on without a node that stays down, pass --without NODE`,
      );
  }
}
