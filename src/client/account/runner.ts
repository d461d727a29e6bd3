/** Runs the calls of a `BackupAccount` one at a time, and publishes the state after each. */
import { fail, Secret } from '#protocol/base';
import { once } from '../vault/call-queue.ts';
import { isRemoteFault } from '../vault/transport/retryable.ts';
import type { ActionContext } from './context.ts';
import { Device } from './device/device.ts';
import { OpenBackups } from './open-backups.ts';
import type { BackupAccountOptions, GuardedAction } from './options.ts';
import type { PersonCheck, PersonVerifier, RequirePerson } from './person-check.ts';
import { noteFailure, refresh } from './refresh.ts';
import { type ActionResult, EarlyResult, isForDeveloper, problemOf, resultOf } from './results.ts';
import type { AccountSession } from './session.ts';
import { accountState } from './state/account-state.ts';
import type { AccountState } from './state/types.ts';
import { StatePublisher } from './state-publisher.ts';

/** How often the clock's time is saved, so that the device notices if the clock is set back. */
const CLOCK_NOTE_MS = 600_000;

const SIGNED_OUT: AccountState = {
  screen: 'signed-out',
  alerts: [],
  actions: [],
  canBackUp: false,
  methods: [],
  isBusy: false,
};

let lastId = 0;

/** A `JSON.stringify` replacer that reveals secrets, so that calls with different secrets serialise differently. */
function revealSecrets(this: Readonly<Record<string, unknown>>, name: string, value: unknown): unknown {
  const original = this[name];
  return original instanceof Secret ? original.reveal() : value;
}

/**
 * Ignores the error of a refresh, which the state already shows, unless it is for the developer. Pass it to
 * `catch`.
 */
function unlessForDeveloper(error: unknown): void {
  if (isForDeveloper(error)) throw error;
}

export class AccountRunner {
  readonly publisher: StatePublisher;
  readonly clock: () => number;
  readonly person: PersonCheck;
  readonly userId: string;
  readonly remote: BackupAccountOptions['remote'];
  readonly stateFolder: string | undefined;
  readonly backups: OpenBackups = new OpenBackups(this);
  readonly #open: () => Promise<AccountSession>;
  #lastCall: { readonly text: string; readonly name: string } | undefined;
  #session: Promise<AccountSession> | undefined;

  constructor(
    open: () => Promise<AccountSession>,
    clock: () => number,
    person: PersonCheck,
    options: BackupAccountOptions,
  ) {
    this.userId = options.userId;
    this.remote = options.remote;
    this.stateFolder = options.stateFolder;
    this.person = person;
    this.#open = open;
    this.clock = clock;
    const first = accountState(undefined, { keys: [] }, 0);
    this.publisher = new StatePublisher(first, clock, (mayRetry, signal) =>
      this.refresh(signal, mayRetry ? 'if due' : 'unless failed'),
    );
  }

  /** Loads the device without waiting for a running call. Use it only to read. */
  async peek(): Promise<Device> {
    if (this.publisher.state.screen === 'signed-out')
      fail('configuration', 'this account object is signed out: open a new one for the next person');
    this.person.expireProofs();
    this.#session ??= this.#open();
    try {
      return await Device.load(await this.#session);
    } catch (error) {
      this.#session = undefined;
      this.publisher.publish(accountState(undefined, { keys: [], problem: problemOf(error) }, 0));
      throw error;
    }
  }

  /** Loads the device as `peek` does, and publishes its saved state if there is none yet. */
  async load(): Promise<Device> {
    const device = await this.peek();
    if (this.publisher.state.screen === 'loading') this.publisher.publish(savedStateOf(device));
    return device;
  }

  /**
   * Refreshes the account in the call queue, and returns the device afterwards.
   * @param when `for backup` is `always` if only the storage can show that the key has ended, and otherwise `if due`
   * @param then runs after the refresh, before any other call
   */
  refresh(
    signal: AbortSignal | undefined,
    when: 'always' | 'for backup' | 'if due' | 'unless failed' | 'never',
    then?: (device: Device) => Promise<void>,
  ): Promise<Device> {
    const work = async (device: Device): Promise<Device> => {
      const { clock, problem } = device.session;
      const isDue = device.isRefreshDue && when !== 'never' && (when !== 'unless failed' || !problem);
      if (when === 'always' || isDue || (when === 'for backup' && device.followsStorage))
        await refresh(device, { signal, isRoutine: true }).catch(unlessForDeveloper);
      else if (clock() - (device.notes.seenMs ?? 0) > CLOCK_NOTE_MS) await device.note({ seenMs: clock() });
      await then?.(device);
      return device;
    };
    return when === 'always'
      ? this.publisher.whileBusy(() => this.inTurn(work, signal))
      : this.inTurn(work, signal);
  }

  /** Runs an action, and reads the account before and after it. */
  act(
    callIdentity: readonly unknown[],
    signal: AbortSignal | undefined,
    action: (context: ActionContext) => Promise<ActionResult>,
  ): Promise<ActionResult> {
    return this.run(callIdentity, signal, (device) => betweenReadings(device, signal, action));
  }

  /**
   * Runs a call, and turns expected errors into results. Identical concurrent calls run once, so a double
   * click costs one guess.
   */
  run(
    callIdentity: readonly unknown[],
    signal: AbortSignal | undefined,
    work: (device: Device) => Promise<ActionResult>,
  ): Promise<ActionResult> {
    return this.#merged(callIdentity, signal, () => this.#attempt(work, signal));
  }

  /** Runs a call like `run`, and has the person verified if it calls `requirePerson`. */
  runGuarded(
    callIdentity: readonly [GuardedAction, ...unknown[]],
    signal: AbortSignal | undefined,
    work: (device: Device, requirePerson: RequirePerson) => Promise<ActionResult>,
  ): Promise<ActionResult> {
    return this.#merged(callIdentity, signal, () =>
      this.person.guard(callIdentity[0], signal, (requirePerson) =>
        this.#attempt((device) => work(device, requirePerson), signal),
      ),
    );
  }

  /** Runs a setup like `act`, and verifies the person if the setup asks for that. */
  setUp(
    callIdentity: readonly ['turnOn' | 'finishReset', ...unknown[]],
    signal: AbortSignal | undefined,
    action: (context: ActionContext, verifier: PersonVerifier) => Promise<ActionResult>,
  ): Promise<ActionResult> {
    return this.runVerifying(callIdentity, signal, (device, verifier) =>
      betweenReadings(device, signal, (context) => action(context, verifier)),
    );
  }

  /** Runs a call like `run`, and verifies the person if the call asks for that. */
  runVerifying(
    callIdentity: readonly ['turnOn' | 'finishReset' | 'switchKey', ...unknown[]],
    signal: AbortSignal | undefined,
    work: (device: Device, verifier: PersonVerifier) => Promise<ActionResult>,
  ): Promise<ActionResult> {
    const attempt = (verifier: PersonVerifier): Promise<ActionResult> =>
      this.#attempt((device) => work(device, verifier), signal);
    return this.#merged(callIdentity, signal, () => this.person.guardSetup(callIdentity[0], signal, attempt));
  }

  #attempt(
    work: (device: Device) => Promise<ActionResult>,
    signal: AbortSignal | undefined,
  ): Promise<ActionResult> {
    return this.inTurn(
      (device) => work(device).catch((error: unknown) => resultOf(error, this.clock())),
      signal,
    );
  }

  #merged(
    callIdentity: readonly unknown[],
    signal: AbortSignal | undefined,
    work: () => Promise<ActionResult>,
  ): Promise<ActionResult> {
    const text = JSON.stringify(callIdentity, revealSecrets);
    // Merge only with the latest call. Once a different call has followed, an earlier call's result must not be
    // reused.
    if (this.#lastCall?.text !== text) this.#lastCall = { text, name: `backup account call ${++lastId}` };
    const own = this.#lastCall;
    return once(own.name, () => this.publisher.whileBusy(work), signal).finally(() => {
      // Forget the call, because its arguments may include a passcode.
      if (this.#lastCall === own) this.#lastCall = undefined;
    });
  }

  /** Returns the key for new backups without a request, or undefined if the device may not back up. */
  async keyForBackups(): Promise<string | undefined> {
    const { state, currentKey } = await this.peek();
    return state.canBackUp ? currentKey?.key : undefined;
  }

  /** Publishes the final state. Call it from the queued call that has signed out. */
  end(): void {
    this.publisher.end(SIGNED_OUT);
  }

  /** Runs work in the call queue, and publishes the state afterwards. */
  async inTurn<T>(work: (device: Device) => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    const first = await this.load();
    const turn = async (): Promise<T> => {
      const device = await this.peek();
      try {
        return await work(device);
      } finally {
        this.publisher.publish(signal?.aborted ? savedStateOf(device) : device.state);
      }
    };
    return first.session.keys.inTurn(turn, signal);
  }
}

/** Reads the account, runs an action, and reads the account again. */
export async function betweenReadings(
  device: Device,
  signal: AbortSignal | undefined,
  action: (context: ActionContext) => Promise<ActionResult>,
): Promise<ActionResult> {
  return actAndRead(await refresh(device, { signal }), action);
}

/** Runs an action on a fresh reading, and reads the account again. */
export async function actAndRead(
  context: ActionContext,
  action: (context: ActionContext) => Promise<ActionResult>,
): Promise<ActionResult> {
  const { device, signal } = context;
  // Mark a refresh as due, so that the next start asks the fleet regardless of the action's outcome.
  await device.note({ isDue: true });
  const readAgain = (isThorough: boolean): Promise<unknown> =>
    refresh(device, { signal, isThorough }).catch(() => undefined);
  try {
    const result = await action(context);
    await readAgain(false);
    return result;
  } catch (error) {
    // Do not read again if the fleet is down: a second timeout would tell nothing new.
    if (isRemoteFault(error)) noteFailure(device, error);
    else await readAgain(!(error instanceof EarlyResult));
    throw error;
  }
}

/**
 * Returns the state according to the saved reading. An outdated "off" is not shown, because the person would
 * begin a setup that the fleet then refuses.
 */
function savedStateOf(device: Device): AccountState {
  const { state } = device;
  return state.screen === 'off' && device.isRefreshDue ? device.stateBy(undefined) : state;
}
