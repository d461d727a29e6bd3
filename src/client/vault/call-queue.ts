/**
 * Runs the calls of one device one at a time, because they share its storage and its attempt numbers. The
 * queues are module state and not part of a `Vault`, because an app may connect twice. They are empty between
 * calls.
 */
import { fail } from '#protocol/base';
import { abortable } from './transport/abort.ts';

const lastCalls = new Map<string, Promise<unknown>>();
const running = new Map<string, Promise<unknown>>();
/** The running calls that wait for a person to read a code. */
const showing = new Set<Promise<unknown> | undefined>();

/** Runs the work when all earlier work of this name has ended. */
export function inTurn<T>(name: string, work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  const before = lastCalls.get(name) ?? Promise.resolve();
  const result = abortable(() => before, signal).then(() => inTurnOfTabs(name, work, signal));
  const ended: Promise<unknown> = Promise.all([before, result.catch(() => undefined)]).then(
    () => lastCalls.get(name) === ended && lastCalls.delete(name),
  );
  lastCalls.set(name, ended);
  return result;
}

function webLocks(): LockManager | undefined {
  const isBrowser = typeof document !== 'undefined' || 'WorkerGlobalScope' in globalThis;
  return isBrowser ? globalThis.navigator?.locks : undefined;
}

/** Tells whether a tab or a worker of a browser is running work of this name. */
export async function isTurnOfAnyTab(name: string): Promise<boolean> {
  const { held = [] } = (await webLocks()?.query()) ?? {};
  return held.some((lock) => lock.name === `holdfast ${name}`);
}

/** Runs the work under a Web Lock in a browser, because its tabs and workers share their storage too. */
async function inTurnOfTabs<T>(name: string, work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  const locks = webLocks();
  if (locks === undefined) return work();
  try {
    return await locks.request(`holdfast ${name}`, signal ? { signal } : {}, work);
  } catch (error) {
    return abortable(() => Promise.reject(error), error === signal?.reason ? signal : undefined);
  }
}

/**
 * Runs the work, or shares the result of an identical call that is still running. So a double click makes one
 * call.
 */
export function once<T>(call: string, work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  const twin = running.get(call) as Promise<T> | undefined;
  if (twin !== undefined) {
    // If the other call was aborted, run this one after all: the other call's signal must not end it.
    const own = (error: { code?: string }) => (error?.code === 'aborted' ? once(call, work, signal) : twin);
    return abortable(() => twin.catch(own), signal);
  }
  const result: Promise<T> = work().finally(() => running.get(call) === result && running.delete(call));
  running.set(call, result);
  return result;
}

interface CodeSteps {
  make(): Promise<string>;
  show(code: string): Promise<unknown>;
  store(code: string): Promise<void>;
}

/**
 * Stores a code once the person has seen it. Identical concurrent calls run only once, except while the code
 * is shown: the person may have left that screen for good. Then a later call shows a new code, and the
 * earlier one is never stored.
 */
export function afterShowing(call: string, steps: CodeSteps, signal?: AbortSignal): Promise<string> {
  if (showing.delete(running.get(call))) running.delete(call);
  const work = async (): Promise<string> => {
    const code = await steps.make();
    const own = running.get(call);
    showing.add(own);
    await abortable(() => steps.show(code), signal).finally(() => showing.delete(own));
    if (running.get(call) !== own)
      fail('superseded', 'a later call shows another code, so this one is not active');
    await steps.store(code);
    return code;
  };
  return once(call, work, signal);
}
