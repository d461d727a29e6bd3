/** Three real cosigners on a simulated network and clock. Beside them it keeps what really happened. */
import { expect } from 'vitest';
import { NO_ID, toId } from '../../../src/protocol/base/bytes.ts';
import { tryVerify } from '../../../src/protocol/statements/signed.ts';
import { formatNote, signNote } from '../../../src/protocol/tlog/note.ts';
import type { Root } from '../../../src/protocol/trust/root.ts';
import { SILENT_VALID_MS } from '../../../src/protocol/trust/silence.ts';
import { takeoverOf } from '../../../src/protocol/trust/standby-witness.ts';
import { heartbeatText } from '../../../src/transparency/rules/heartbeat.ts';
import { type Followed, followRoot } from '../../../src/transparency/witness/standby/follow.ts';
import { requireReplaced } from '../../../src/transparency/witness/standby/import-log.ts';
import {
  HEARTBEAT_TIMEOUT_MS,
  readObservation,
  Watcher,
} from '../../../src/transparency/witness/standby/watcher.ts';
import { cosignatureKey, type LogKey } from '../../protocol/tlog/keys.ts';
import { COSIGNERS, ROOT_KEYS, STANDBY, signedBy, standbyRoot } from '../../protocol/trust/standby-world.ts';
import { NOW_MS, rootKey, World } from '../../protocol/trust/world.ts';

const { log } = new World();
const FIRST = await standbyRoot();
const WITHOUT_STANDBY = await standbyRoot({ version: 2, standby: undefined });
const HASTY = { standby: { ...STANDBY, threshold: 1, silenceSeconds: 1 }, version: 3 };
const IMITATED = await standbyRoot(HASTY, rootKey('the operator as witness'));
const MISLEADING = await standbyRoot({ witness: cosignatureKey('relay.example').vkey.text });
const TAKEOVER = signedBy(takeoverOf(FIRST), ROOT_KEYS.operator);
const POLL_MS = 60_000 + HEARTBEAT_TIMEOUT_MS;
export const POLLS_NEEDED = Math.ceil((STANDBY.silenceSeconds * 1000) / POLL_MS);

export const ANSWERS = ['heartbeat', 'nothing', 'a replay', 'an imitation'] as const;
const quiet = { info: () => undefined, warn: () => undefined, error: () => undefined };

export class ModelCosigner {
  config: Followed = { witnessed: [], watched: [] };
  answer: (typeof ANSWERS)[number] = 'nothing';
  heard: Root | undefined;
  missedPolls = 0;
  /** When the operator last got a statement. One of `replaced` never expires. */
  statedMs = Number.NEGATIVE_INFINITY;
  hasLeft = false;
  readonly #model: StandbyModel;
  readonly #key: LogKey;
  #watcher!: Watcher;
  #record: Buffer | undefined;
  readonly #files = {
    read: async () => this.#record,
    write: async (_: string, text: string | Uint8Array) => {
      this.#record = Buffer.from(text);
    },
  };

  constructor(model: StandbyModel, key: LogKey) {
    this.#model = model;
    this.#key = key;
  }

  async restart(): Promise<void> {
    const watched = this.config.watched[0]!;
    const clock = () => this.#model.nowMs;
    const ports = { ...this.#key, files: this.#files, clock, monotonicMs: clock, logger: quiet };
    const observation = await readObservation(this.#files, watched);
    this.#watcher = new Watcher(watched, observation, { ...ports, get: (url) => this.#get(url) });
  }

  async #get(url: string): Promise<string | undefined> {
    const { host, pathname } = new URL(url);
    // The operator's relay works only as long as it might be taken for the witness's address.
    if (this.answer === 'nothing' || (host === 'relay.example' && this.#record)) return undefined;
    const nonce = this.answer === 'a replay' ? NO_ID : toId(pathname.slice(-64));
    const text = heartbeatText(nonce, this.answer === 'an imitation' ? IMITATED : this.#model.root);
    if (this.answer === 'heartbeat' && host === 'witness.example') this.heard = this.#model.root;
    return formatNote({ text, signatures: [await signNote(text, log.vkey, log.sign)] });
  }

  async poll(): Promise<void> {
    if (this.hasLeft) return;
    await this.#watcher.poll();
    this.missedPolls = this.answer === 'heartbeat' ? 0 : this.missedPolls + 1;
  }

  async state(): Promise<void> {
    const { statement } = await this.#watcher.report();
    if (statement === undefined) return;
    expect(this.hasLeft || (this.heard === FIRST && this.missedPolls >= POLLS_NEEDED), 'invariant 1').toBe(
      true,
    );
    this.statedMs = this.hasLeft ? Number.POSITIVE_INFINITY : this.#model.nowMs;
    this.#model.statements.add(statement);
  }

  async join(request: 'first' | 'misleading' | 'takeover'): Promise<void> {
    const { nowMs, statements, cosigners } = this.#model;
    const root = { first: FIRST, misleading: MISLEADING, takeover: TAKEOVER }[request];
    const takeover = { roots: [FIRST.text], statements: [...statements], checkpoint: '', entries: [] };
    const [watched] = this.config.watched;
    const observation = watched && (await readObservation(this.#files, watched));
    const state = { ...this.config, keys: [this.#key.vkey.text], observation, nowMs };
    this.config = tryVerify(() => followRoot(state, root, takeover)) ?? this.config;

    const attesters = cosigners.filter(({ statedMs }) => nowMs - statedMs <= SILENT_VALID_MS);
    const isDue = attesters.includes(this) && attesters.length >= STANDBY.threshold && this.heard === FIRST;
    this.hasLeft ||= request === 'takeover' && isDue;
    expect(this.config.witnessed, 'invariant 2').toEqual([
      { vkey: this.hasLeft ? STANDBY.log : log.vkey.text },
    ]);
    await this.restart();
  }
}

export class StandbyModel {
  nowMs = NOW_MS;
  root = FIRST;
  /** All that the operator has ever been given. */
  readonly statements = new Set<string>();
  readonly cosigners: ModelCosigner[] = COSIGNERS.map((key) => new ModelCosigner(this, key));

  removeStandby(): void {
    this.root = WITHOUT_STANDBY;
  }

  /** Those that could attest a silence. */
  get watching(): ModelCosigner[] {
    return this.cosigners.filter(({ heard }) => heard === FIRST);
  }

  async poll(cosigners: ModelCosigner[], answer: ModelCosigner['answer'], times = 1): Promise<void> {
    for (let i = 0; i < times; i += 1) {
      this.nowMs += POLL_MS;
      for (const cosigner of cosigners) await Object.assign(cosigner, { answer }).poll();
    }
  }

  standbyAgrees(): boolean {
    const reports = [...this.statements].map((statement) => ({ name: '', summary: '', statement }));
    const agrees = tryVerify(() => [requireReplaced(FIRST, reports)]) !== undefined;
    const left = this.cosigners.filter(({ hasLeft }) => hasLeft);
    expect(!agrees || left.length >= STANDBY.threshold, 'invariant 3').toBe(true);
    return agrees;
  }
}
