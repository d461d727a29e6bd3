/**
 * A cosigner polls the heartbeat of a witness that has a standby, and states its silence (docs/spec/standby.md).
 *
 *   watched/<SHA-256 of the origin>/<the witness's key id>.json   {"root", "silentMs"}
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Diagnostics } from '#platform/server';
import { alarm, type Clock, type Id, idFromBytes, jsonText, systemRandom, utf8 } from '#protocol/base';
import { formatNote, type SignBytes, type Vkey } from '#protocol/notes';
import { hasWitness, type Silence, type SilenceState, silenceText } from '#protocol/publishing';
import * as v from '#protocol/schema';
import { hash, tryVerify } from '#protocol/statements';
import { cosign } from '#protocol/tlog';
import { openRoot, type Root } from '#protocol/trust';
import {
  type Observation,
  observe,
  observedSilence,
  openHeartbeat,
  witnessUrlOf,
} from '../../rules/heartbeat.ts';
import type { Watched } from '../config.ts';
import type { Files } from '../files.ts';
import type { SilenceReport } from './reports.ts';

export interface WatcherPorts {
  readonly vkey: Vkey;
  readonly sign: SignBytes;
  readonly files: Pick<Files, 'read' | 'write'>;
  readonly clock: Clock;
  readonly monotonicMs: () => number;
  /** @returns the body of the answer; undefined if there is none */
  readonly get: (url: string) => Promise<string | undefined>;
  readonly logger: Diagnostics;
}

export const HEARTBEAT_TIMEOUT_MS = 10_000;

const record = v.strictObject({ root: v.string(), silentMs: v.int(0) });
const fileOf = ({ origin, witness }: Watched): string => `watched/${hash(utf8(origin))}/${witness}.json`;

/** @returns undefined if the witness was never heard @throws `alarm` if the record is damaged */
export async function readObservation(
  files: WatcherPorts['files'],
  watched: Watched,
): Promise<Observation | undefined> {
  const bytes = await files.read(fileOf(watched));
  if (bytes === undefined) return undefined;
  try {
    const { root, silentMs } = v.parse(record, JSON.parse(bytes.toString('utf8')));
    return { root: openRoot(root), silentMs };
  } catch {
    return alarm(`${fileOf(watched)} is damaged: restore it, or remove it if the witness still runs`);
  }
}

export class Watcher {
  readonly #watched: Watched;
  readonly #ports: WatcherPorts;
  #observation: Observation | undefined;
  /** The monotonic time of the last poll. Undefined before the first poll of this process. */
  #polledMs: number | undefined;

  /** @param observation from `readObservation` */
  constructor(watched: Watched, observation: Observation | undefined, ports: WatcherPorts) {
    this.#watched = watched;
    this.#observation = observation;
    this.#ports = ports;
  }

  watches(originHash: Id, witness: Id): boolean {
    return hash(utf8(this.#watched.origin)) === originHash && this.#watched.witness === witness;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { intervalMs, replacedBy } = this.#watched;
    while (!signal.aborted && replacedBy === undefined) {
      await this.poll().catch(({ message }: Error) =>
        this.#ports.logger.error({ why: message }, 'the heartbeat of a witness cannot be recorded'),
      );
      await sleep(intervalMs, undefined, { signal }).catch(() => undefined);
    }
  }

  async poll(): Promise<void> {
    const { files, monotonicMs, logger } = this.#ports;
    const { url, origin, intervalMs } = this.#watched;
    const before = this.#observation;
    // Also poll the address in the last heartbeat's root. The configured address came from the operator, so it must
    // not replace an address that has answered.
    const urls = new Set([url, ...(before ? [witnessUrlOf(before.root)] : [])]);
    const roots = await Promise.all([...urls].map((url) => this.#hear(url)));
    const [heard] = roots.flatMap((root) => root ?? []).sort((a, b) => b.version - a.version);

    // Do not count time in which this process was down or suspended as the witness's silence.
    const nowMs = Math.floor(monotonicMs());
    const watchedMs = Math.min(nowMs - (this.#polledMs ?? nowMs), intervalMs + HEARTBEAT_TIMEOUT_MS);
    if (heard === undefined && (this.#polledMs === undefined || before?.silentMs === 0))
      logger.warn({ origin, url }, 'a witness gives no heartbeat');
    this.#polledMs = nowMs;
    this.#observation = observe(before, heard, watchedMs);
    if (this.#observation === undefined) return;
    const { root, silentMs } = this.#observation;
    await files.write(fileOf(this.#watched), jsonText({ root: root.text, silentMs }));
  }

  async report(): Promise<SilenceReport> {
    const { origin, witness, replacedBy } = this.#watched;
    if (replacedBy) return { statement: await this.#state('replaced', { origin, witness, ...replacedBy }) };
    if (this.#observation === undefined) return {};
    const { root, silentMs } = this.#observation;
    // Attest no silence before the first poll, because the witness may have come back while this process was down.
    const silence = this.#polledMs === undefined ? undefined : observedSilence(this.#observation);
    return {
      heard: { rootVersion: root.version, silentSeconds: Math.floor(silentMs / 1000) },
      ...(silence && { statement: await this.#state('silent', silence) }),
    };
  }

  async #hear(url: string): Promise<Root | undefined> {
    const { origin, witness } = this.#watched;
    const nonce = idFromBytes(systemRandom(32));
    const answer = await this.#ports.get(`${url}/heartbeat/${nonce}`);
    const root = answer === undefined ? undefined : tryVerify(() => openHeartbeat(answer, nonce));
    if (root === undefined || root.log.name !== origin || !hasWitness(root, witness)) return undefined;
    // Accept the first heartbeat only from the witness's own address, so that watching begins only when that
    // address works from here.
    return this.#observation !== undefined || witnessUrlOf(root) === url ? root : undefined;
  }

  async #state(state: SilenceState, silence: Silence): Promise<string> {
    const { vkey, sign, clock } = this.#ports;
    const text = silenceText(state, silence);
    return formatNote({ text, signatures: [await cosign(text, vkey, Math.floor(clock() / 1000), sign)] });
  }
}
