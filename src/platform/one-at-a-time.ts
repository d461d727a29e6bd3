/** Runs async tasks in the order of their arrival. */
export interface Mutex {
  <T>(task: () => Promise<T>): Promise<T>;
  /** Resolves when nothing is running or waiting. */
  idle(): Promise<void>;
}

export function oneAtATime(): Mutex {
  let last: Promise<unknown> = Promise.resolve();
  const inTurn = <T>(task: () => Promise<T>): Promise<T> => {
    const result = last.then(task);
    last = result.catch(() => undefined);
    return result;
  };
  inTurn.idle = async (): Promise<void> => {
    for (let awaited: unknown; awaited !== last; await awaited) awaited = last;
  };
  return inTurn;
}
