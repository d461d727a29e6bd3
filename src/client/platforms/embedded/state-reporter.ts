/** Sends the states of an observable object to the host. */
import { inBackground } from '../../history/concurrency.ts';
import { abortable } from '../../vault/transport/abort.ts';

export interface Observable<State> {
  readonly state: State;
  subscribe(listener: (state: State) => void): () => void;
}

export class StateReporter<State> {
  readonly #source: Observable<State>;
  readonly #onState: (state: State) => Promise<void>;
  readonly #isLast: (state: State) => boolean;
  #reported: State | undefined;
  #reporting: Promise<unknown> = Promise.resolve();

  constructor(
    source: Observable<State>,
    onState: (state: State) => Promise<void>,
    isLast: (state: State) => boolean,
  ) {
    this.#source = source;
    this.#onState = onState;
    this.#isLast = isLast;
  }

  /** Resolves once the host has the latest state. Reports go one at a time, because a host may run them on any thread. */
  report(): Promise<void> {
    const sent = this.#reporting.then(async () => {
      const { state } = this.#source;
      if (state !== this.#reported) await this.#onState(state);
      this.#reported = state;
    });
    this.#reporting = sent.catch(() => undefined);
    return sent;
  }

  /** Keeps the state up to date, and reports each change. It resolves with the last state. @throws `aborted` */
  async observe(signal: AbortSignal): Promise<void> {
    let unsubscribe: (() => void) | undefined;
    const untilLast = (): Promise<void> =>
      new Promise((resolve) => {
        unsubscribe = this.#source.subscribe((state) =>
          this.#isLast(state) ? resolve() : void inBackground(this.report()),
        );
      });
    await abortable(untilLast, signal).finally(() => unsubscribe?.());
  }
}
