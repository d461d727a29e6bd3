/**
 * The connection of one call to the nodes. It can pause or break at a request, and records each request in
 * the history.
 */
import type { Fetch } from '../../../src/client/index.ts';
import { decodeJson, requests } from '../../../src/protocol/exports/api.ts';
import type { LaggingFleet } from './fleet.ts';
import type { Call, History } from './history.ts';
import type { CallStep, Point } from './steps.ts';

type Faults = Pick<CallStep, 'pause' | 'interruption'>;

export class Connection {
  /** Whether the call has reached its interruption. */
  isLost = false;
  /** What the test itself threw during a request. The SDK would take that for a node that is down. */
  readonly exceptions: unknown[] = [];
  readonly #fleet: LaggingFleet;
  readonly #history: History;
  readonly #send: Fetch;
  readonly #counts = { write: 0, request: 0 };
  #watched: (Faults & { call: Call; meanwhile: () => Promise<void> }) | undefined;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(fleet: LaggingFleet, history: History, send: Fetch) {
    this.#fleet = fleet;
    this.#history = history;
    this.#send = send;
  }

  /**
   * Begins to apply a call's faults. Call it once the vault has connected, because the requests of `connect`
   * are no part of the call.
   */
  watch(call: Call, faults: Faults, meanwhile: () => Promise<void>): void {
    this.#watched = { ...faults, call, meanwhile };
  }

  /** Serves concurrent requests one at a time, so that a pause holds up all of them. */
  readonly fetch: Fetch = (url, init) => {
    const response = this.#queue.then(() => this.#serve(url, init));
    this.#queue = response.catch(() => undefined);
    return response;
  };

  async #serve(url: string, init: RequestInit): ReturnType<Fetch> {
    if (this.#watched === undefined) return this.#send(url, init);
    const { call, pause, interruption, meanwhile } = this.#watched;
    const isWrite = /\/(register|activate)$/.test(url);
    const isAt = (point: Point | undefined, isServed: boolean): boolean =>
      point !== undefined &&
      (point.isServed ?? false) === isServed &&
      (isWrite || point.unit === 'request') &&
      this.#counts[point.unit] === point.index;

    if (url.endsWith('/register')) this.#history.noteSent(call, JSON.parse(String(init.body)).registration);
    if (isAt(pause, false)) await this.#guard(meanwhile);
    this.isLost ||= isAt(interruption, false);
    if (this.isLost) throw new TypeError('fetch failed');
    const send = () => this.#send(url, init);
    const isStuck = interruption?.isStuck && isAt(interruption, true);
    // A node that is down throws here, and its request does not count.
    const response = await (isStuck ? this.#fleet.isolate(url, send) : send());
    await this.#guard(async () => this.#record(call, url, String(init.body)));
    if (isAt(pause, true)) await this.#guard(meanwhile);
    this.isLost ||= isAt(interruption, true);
    if (this.isLost) throw new TypeError('fetch failed');
    this.#counts.request += 1;
    if (isWrite) this.#counts.write += 1;
    return response;
  }

  #guard(work: () => Promise<void>): Promise<unknown> {
    return work().catch((error: unknown) => this.exceptions.push(error));
  }

  #record(call: Call, url: string, body: string): void {
    const { nowMs } = this.#fleet.memory;
    const json = JSON.parse(body);
    if (url.endsWith('/register')) this.#history.noteArrived(json.registration, nowMs);
    this.#history.noteServed(call, this.#fleet.activeSlots(), nowMs);
    if (!url.endsWith('/status')) return;
    if (decodeJson(requests.status, json, 'the body').method.kind !== 'passcode') return;
    call.readAt ??= this.#history.now;
    if (this.#counts.write === 0) call.plannedAt = this.#history.now;
  }
}
