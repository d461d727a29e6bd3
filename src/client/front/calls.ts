/**
 * Orders the calls of one device. They share its storage and the numbers of its guesses, so they take turns.
 * The tables are not in a `Vault`, because an app may connect twice. They are empty between calls.
 */
import { abortable } from '../abort.ts';

const lastCalls = new Map<string, Promise<unknown>>();
const running = new Map<string, Promise<unknown>>();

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

/** The tabs of a browser share their storage too. */
async function inTurnOfTabs<T>(name: string, work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  const locks = typeof document === 'undefined' ? undefined : globalThis.navigator?.locks;
  if (locks === undefined) return work();
  try {
    return await locks.request(`holdfast ${name}`, signal ? { signal } : {}, work);
  } catch (error) {
    return abortable(() => Promise.reject(error), error === signal?.reason ? signal : undefined);
  }
}

/** Gives a call the result of an equal one that is still running, so that a double click is one call. */
export function once<T>(call: string, work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  const twin = running.get(call) as Promise<T> | undefined;
  if (twin !== undefined) {
    // The signal of the other call must not end this one.
    const own = (error: { code?: string }) => (error?.code === 'aborted' ? once(call, work, signal) : twin);
    return abortable(() => twin.catch(own), signal);
  }
  const result = work().finally(() => running.delete(call));
  running.set(call, result);
  return result;
}
