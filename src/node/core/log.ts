/**
 * Diagnostics for operators: words and numbers, but never a secret or an access token. Nothing in them depends on
 * whether a guess was right (invariant 3).
 */
import { withPriority } from '#platform/output';
import { escapeInvisibleJson } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';

/**
 * Pass another node's id as `peer`, and the log shows its name. Each line has this node's name as `node`.
 */
export type LogEvent = (
  what: EventName,
  fields: Readonly<Record<string, string | number | boolean>> & { readonly node?: never },
) => void;

export type EventName =
  /** A row of the store does not parse or does not verify. Catch-up restores it. */
  | 'store-not-believed'
  /** A member cannot be reached, or its answer is invalid. */
  | 'peer-unreachable'
  /** A peer sent something that does not verify. It is faulty, or lies. */
  | 'proof-refused'
  /** A peer had a newer bundle of the fleet's keys. */
  | 'bundle-taken'
  | 'rejoined'
  /**
   * The fleet entry readmits members. From now on this one leaves few guesses at the slots that it touches
   * (core/counters/readmission.ts).
   */
  | 'readmission'
  /** This member was readmitted and votes again. */
  | 'readmitted'
  /** This token has imported a whole snapshot (fleet-snapshots/importer.ts). */
  | 'restored'
  /** The fleet was restored without this token, which now resynchronises (fleet-snapshots/absence.ts). */
  | 'restore-missed'
  /** This token dropped a record that the restored fleet has overruled. */
  | 'record-dropped'
  /** This token was rolled back. It is in quarantine until it resynchronises, or an entry readmits it. */
  | 'rolled-back'
  /** This token resynchronises, and lacks the counters of a peer (tasks/resync.ts). */
  | 'resync-waits'
  /** This token has the counters of enough peers, and votes on everything again. */
  | 'resynced'
  /**
   * A quorum was in quarantine after a power cut, so this node continues with its token's counters
   * (anchored-counters.ts).
   */
  | 'unverified-start'
  /** This node has listed its counters for a peer that resynchronises (counter-lists.ts). */
  | 'counters-listed'
  /**
   * This node cannot list its counters: its token counts registrations that neither its store nor its slot
   * index names.
   */
  | 'records-lacking'
  /** Records are missing, or behind the token. The line says how many. */
  | 'records-lost'
  /** A successor of this token has started, so this one votes no more. */
  | 'replaced'
  /** A token of a peer certified two successors. The line has the proof. */
  | 'chain-forked'
  /** The token forgot its last start, after a power cut or because somebody restored an older copy. */
  | 'start-lost'
  /** This node has read the lost records from enough others. */
  | 'healed'
  /** How far a long step of a repair is (tasks/repair-progress.ts). */
  | 'repair-progress'
  | 'rejoin-undecided'
  | 'locked'
  | 'lock-postponed'
  | 'erased'
  /** Every share that this token held at its start has a copy for its spare (tasks/copies.ts). */
  | 'copies-current'
  /**
   * `deaf`: nobody can make a TLS handshake with this node. `hears-again`: handshakes work again
   * (monitoring/self-check.ts).
   */
  | 'deaf'
  | 'hears-again'
  /** The clocks of this node and of another one began to differ, or agree again. */
  | 'clock-differs'
  /** A peer reports code that the fleet entry does not permit (core/startup/measurement.ts). */
  | 'peer-runs-other-code'
  /** The keys of an account service cannot be fetched. The cached keys stay valid for a while. */
  | 'account-service-away'
  | 'account-service-back'
  /** The service of a tenant does not accept notices, so they queue up (webhooks/notices.ts). */
  | 'notices-wait'
  | 'notices-taken'
  /** The service of a tenant answered one notice with errors for too long. */
  | 'notice-lost'
  /** Support looked at an account (support.ts). */
  | 'account-shown'
  /** A task failed and will run again. */
  | 'task-failed';

const LEVELS = { debug: 20, info: 30, warn: 40, error: 50 };
/** How many bytes to buffer for a slow reader. Writing never blocks, so further lines are dropped. */
const BUFFERED_BYTES_MAX = 1_048_576;

type Write = (fields: object, message: string) => void;

export interface Log extends Readonly<Record<'info' | 'warn' | 'error', Write>> {
  /** Number of lines lost since this process started. */
  dropped: number;
}

/**
 * Opens the core's log: lines of JSON on standard error, in pino's form. They do not pass the server, which
 * could hide them.
 * @param node its name in the fleet entry
 */
export function openLog(node: string, least: keyof typeof LEVELS, names: NodeNames): Log {
  const at =
    (level: number): Write =>
    (fields, msg) => {
      if (level < LEVELS[least]) return;
      // Omit the slot id. Logs are stored on disk too, and the id is a hash of a subject that can be guessed.
      const { slot: _, peer, ...rest } = fields as { slot?: unknown; peer?: unknown };
      // `fields` may quote the untrusted server, so they must not override these values.
      const own = { level, time: Date.now(), node };
      const line = JSON.stringify({ ...own, peer: names.get(peer) ?? peer, ...rest, ...own, msg });
      if (process.stderr.writableLength > BUFFERED_BYTES_MAX) log.dropped += 1;
      else process.stderr.write(`${withPriority(escapeInvisibleJson(line), level)}\n`);
    };
  const log = { info: at(LEVELS.info), warn: at(LEVELS.warn), error: at(LEVELS.error), dropped: 0 };
  // The disk may be full, or the reader gone. That must not end the core.
  process.stderr.on('error', () => {
    log.dropped += 1;
  });
  return log;
}

/** The names of the nodes, by id. */
export type NodeNames = ReadonlyMap<unknown, string>;

export function nodeNames({ fleets }: FleetEntry): NodeNames {
  return new Map(fleets.flatMap(({ nodes }) => nodes.map(({ id, name }) => [id, name])));
}

/** Returns the text to log for an error that is not fatal. */
export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : 'unknown');

const WARNINGS: ReadonlySet<EventName> = new Set([
  'store-not-believed',
  'proof-refused',
  'rolled-back',
  'chain-forked',
  'records-lacking',
  'records-lost',
  'start-lost',
  'unverified-start',
  'task-failed',
  'peer-unreachable',
  'peer-runs-other-code',
  'account-service-away',
  'notices-wait',
  'notice-lost',
  'clock-differs',
  'deaf',
]);

export function eventLogger(logger: Pick<Log, 'info' | 'warn'>): LogEvent {
  return (what, fields) => {
    if (WARNINGS.has(what)) logger.warn(fields, what);
    else logger.info(fields, what);
  };
}
