/** How the functions of a device talk to the person. The CLI and the web client implement it. */

/** Shows a message to the person. */
export type Log = (line: string) => void;

/** Drops repeated lines, because one command may connect to several fleets. */
export function deduplicate(log: Log): Log {
  const seen = new Set<string>();
  return (line) => {
    if (seen.has(line)) return;
    seen.add(line);
    log(line);
  };
}

export interface Progress {
  readonly log: Log;
  /**
   * Called with the number of bytes, first with 0. If it throws, the work ends, and leaves nothing behind.
   * @param produced during a backup the bytes made so far, of which `count` are stored
   */
  bytes(count: number, produced?: number): void;
  /**
   * Called before, with about the number that `bytes` will reach. Without this member, nothing is measured.
   */
  total?(bytes: number, isUpperBound: boolean): void;
}

/**
 * Asks the person before something that destroys a key or a way to it.
 * @param loss says what will be lost, in whole sentences
 * @throws if the person does not want it
 */
export type ConfirmLoss = (loss: string) => Promise<void>;

/** Agrees without asking, for callers that have asked already. */
export const CONFIRMED: ConfirmLoss = async () => undefined;
