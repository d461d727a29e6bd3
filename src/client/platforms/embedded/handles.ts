/**
 * Runs calls on the accounts and backups that the host (the native app) has opened, and aborts
 * their work when they are closed.
 */
import { fail, HoldfastError } from '#protocol/base';
import { type CallBack, fieldsFromJson, toJson } from './api/convert.ts';
import { list, type Method, methodsOf, nothing, nullable, optional, string } from './api/describe.ts';
import { API, type Target } from './api/index.ts';
import { ask } from './host.ts';
import { HostedAccount } from './hosted-account.ts';
import { type HostedBackups, hostBackups } from './hosted-backups.ts';
import { continueLoan } from './loans.ts';
import { OpenRequests } from './open-requests.ts';
import { platformFor } from './platform.ts';
import type { StateReporter } from './state-reporter.ts';

export interface CallParams {
  /** The object to call. */
  readonly target?: number;
  /**
   * The handle for the object that the call creates. The host chooses it, so that it can close the object
   * even if the call fails.
   */
  readonly handle?: number;
  readonly args?: unknown;
}

interface Call {
  readonly controller: AbortController;
  readonly ended: Promise<unknown>;
}

interface Handle {
  hosted?: HostedAccount;
  backups?: HostedBackups;
  /** The account of a `Backups`. */
  readonly parent: Handle | undefined;
  /** The open HTTP requests and file syncs. An object shares them with its parent. */
  readonly requests: OpenRequests;
  /** The app's open callbacks. Nothing waits for them to stop, because the app may ignore an abort. */
  readonly callbacks: OpenRequests;
  /** The running calls of this handle and of its descendants. */
  readonly calls: Set<Call>;
}

/** An error that a callback of the app threw. The host has kept the original. */
export class CallbackError extends Error {
  readonly callback: number;

  constructor(callback: number, message: string) {
    super(message);
    this.callback = callback;
  }
}

type Reporter = Pick<StateReporter<unknown>, 'observe' | 'report'>;

interface HandleTarget extends Target {
  readonly reporter: Reporter;
}

const METHODS = new Map<string, Method<HandleTarget>>(
  Object.entries(API).flatMap(([owner, methods]) =>
    Object.entries(methods).map(([name, method]) => [`${owner}.${name}`, method] as const),
  ),
);

// The Kotlin and Swift packages call these two methods internally: while the app observes a state, and while the
// SDK is using the app's database.
METHODS.set(
  'state.observe',
  methodsOf<HandleTarget>()({
    doc: 'Keeps the state up to date, until the call is aborted or the state is the last one.',
    result: nothing,
    run: ({ reporter }, { signal }) => reporter.observe(signal),
  }),
);
METHODS.set(
  'holdfast.continueLoan',
  methodsOf<Target>()({
    doc: 'Takes the outcome of a statement, and gives the next one, or null once the loan has ended.',
    params: { loan: string, rows: optional(list(list(nullable(string)))), error: optional(string) },
    result: nullable(string),
    run: (_, { loan, ...outcome }) => continueLoan(loan, outcome),
  }),
);

const handles = new Map<number | undefined, Handle>();

let closing = Promise.resolve();

const refuseClosed = (what: string): never => fail('configuration', `this ${what} is closed`);

/** Lists a handle and its ancestors, the nearest first. */
const lineageOf = (handle: Handle | undefined): Handle[] =>
  handle ? [handle, ...lineageOf(handle.parent)] : [];

const reporterOf = (handle: Handle): Reporter | undefined => (handle.hosted ?? handle.backups)?.reporter;

/** Reports an object's state. An account and its backups share alerts, so a call of one may change the other too. */
async function reportStates(handle: Handle): Promise<void> {
  if (reporterOf(handle) === undefined) return;
  const account = handle.parent ?? handle;
  const related = [...handles.values()].filter(
    (other) => other !== handle && lineageOf(other).includes(account),
  );
  // Ignore errors, because the app may close one of the related objects meanwhile.
  await Promise.all(
    related.map((other) =>
      reporterOf(other)
        ?.report()
        .catch(() => undefined),
    ),
  );
  await reporterOf(handle)?.report();
}

function newHandle(parent: Handle | undefined): Handle {
  const requests = parent?.requests ?? new OpenRequests();
  return { parent, requests, callbacks: new OpenRequests(), calls: new Set() };
}

function addHandle(id: number | undefined, parent: Handle | undefined): Handle {
  if (!Number.isInteger(id) || handles.has(id))
    fail('malformed', '"handle" must be a number that is not in use');
  const handle = newHandle(parent);
  handles.set(id, handle);
  return handle;
}

function callBackThrough(callbacks: OpenRequests): CallBack {
  return async (id, value, options) => {
    try {
      if (options?.mustFinish) return await ask('callback', id, value);
      return (await callbacks.ask('callback', [id, value])).result;
    } catch (error) {
      throw error instanceof HoldfastError ? error : new CallbackError(id, (error as Error).message);
    }
  };
}

/**
 * Returns the objects that a call can use through its handle.
 * @param handle the handle that the call creates, or else the call's target
 */
function targetOf(id: number, handle: Handle): HandleTarget {
  return {
    get reporter() {
      return reporterOf(handle) ?? refuseClosed('account');
    },
    get backups() {
      return handle.backups?.backups ?? refuseClosed('backups object');
    },
    get hosted() {
      return handle.hosted ?? refuseClosed('account');
    },
    openBackupAccount(options) {
      handle.hosted = new HostedAccount(platformFor(id, handle.requests), options);
    },
    async openBackups(options) {
      const { account } = handle.parent?.hosted ?? refuseClosed('account');
      handle.backups = await hostBackups(account, options);
    },
  };
}

/** Closes an object: aborts its calls, and resolves once they have ended. Closing it twice is allowed. */
async function close(id: number | undefined): Promise<void> {
  const handle = handles.get(id);
  if (handle !== undefined) {
    for (const { controller } of handle.calls) controller.abort();
    release(handle);
    const ended = Promise.all([...handle.calls].map((call) => call.ended))
      .then(() => handle.hosted?.close())
      .then(() => handle.requests.stopped());
    closing = closing.then(() => ended);
  }
  await closing;
}

function release(handle: Handle): void {
  for (const [id, other] of handles) {
    if (!lineageOf(other).includes(handle)) continue;
    handles.delete(id);
    other.callbacks.close();
    other.backups?.close();
  }
  if (handle.parent === undefined) handle.requests.close();
}

export async function callByHandle(
  name: string,
  params: CallParams,
  controller: AbortController,
): Promise<unknown> {
  if (name === 'close') return close(params.target);
  const method = METHODS.get(name) ?? fail('malformed', `there is no method "${name}"`);
  const [owner = ''] = name.split('.');
  const target = owner === 'holdfast' ? undefined : (handles.get(params.target) ?? refuseClosed(owner));
  const handle = method.creates ? addHandle(params.handle, target) : (target ?? newHandle(undefined));
  const lineage = lineageOf(handle);
  const callbacks = method.creates ? handle.callbacks : new OpenRequests();

  const run = async (): Promise<unknown> => {
    const args = fieldsFromJson(method.params, params.args ?? {}, name, callBackThrough(callbacks));
    try {
      return await method.run(targetOf(params.handle ?? 0, handle), { ...args, signal: controller.signal });
    } finally {
      // Report the state before returning, so that an app that reads it after a call sees the call's effect
      // without observing.
      await reportStates(handle);
    }
  };
  const running = run();
  const call = { controller, ended: running.catch(() => undefined) };
  for (const { calls } of lineage) calls.add(call);
  let isAborted = false;
  try {
    return toJson(method.result, await running);
  } catch (error) {
    isAborted = controller.signal.aborted;
    // Abort the call's remaining work, such as other uploads after one has failed.
    controller.abort();
    if (method.creates) release(handle);
    throw error;
  } finally {
    for (const { calls } of lineage) calls.delete(call);
    if (!method.creates) callbacks.close();
    // After an abort, cancel a handle's requests only if it has no other calls: the calls of an account share some
    // requests, such as the renewal of the login.
    for (const idle of lineage.filter(({ calls }) => isAborted && calls.size === 0)) {
      idle.callbacks.abortAll();
      if (idle.parent === undefined) idle.requests.abortAll();
    }
    await handle.requests.stopped();
  }
}
