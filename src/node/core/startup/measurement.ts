/**
 * The code that this node runs, and the code that others say they run. The launcher
 * (src/node/release/launch.ts) verifies a release and passes on its measurement. A node that was started from
 * source has none, and its log says that this is for development.
 *
 * What a node says about itself only detects drift, such as a node that an upgrade forgot. It proves nothing,
 * because changed code would report the expected measurement. So a node refuses to run code of its own that
 * the entry does not permit, and only warns about others.
 */
import { fail, type Id, isId, NO_ID } from '#protocol/base';
import type { EntryFleet, FleetEntry } from '#protocol/fleet';

export interface RunningCode {
  /** Zeros in development. */
  readonly measurement: Id;
  /**
   * The measurements that the active fleet entry permits: several during an upgrade, none if the entry does
   * not say. It changes with a newer entry.
   */
  readonly permitted: readonly Id[];
}

/**
 * The newest entry that this node knows: the configured one, or one over the air with the same or a higher
 * number.
 */
export function activeEntry(configured: FleetEntry, served: FleetEntry | undefined): FleetEntry {
  return served !== undefined && served.sequence >= configured.sequence ? served : configured;
}

/** The environment variable in which the launcher passes the measurement. */
const VARIABLE = 'HOLDFAST_MEASUREMENT';

/** @throws `configuration` */
export function ownMeasurement(environment: NodeJS.ProcessEnv): Id {
  const measurement = environment[VARIABLE] ?? NO_ID;
  return isId(measurement)
    ? measurement
    : fail('configuration', `${VARIABLE} is not a measurement: only the launcher may set it`);
}

/**
 * @param ownFleet returns this node's fleet in the active entry
 * @throws `configuration` if the entry permits other code only
 */
export function ownCode(measurement: Id, ownFleet: () => Pick<EntryFleet, 'measurements'>): RunningCode {
  const code = {
    measurement,
    get permitted() {
      return ownFleet().measurements.map(({ digest }) => digest);
    },
  };
  if (permits(code, measurement)) return code;
  const found =
    measurement === NO_ID
      ? 'this node was started from source, and the fleet entry permits measured code only: start it with the launcher'
      : 'the fleet entry does not permit the code that this node runs: publish an entry that names it, or start a permitted release';
  return fail('configuration', found, { measurement, permitted: code.permitted.join(' ') });
}

export function permits({ permitted }: RunningCode, measurement: Id): boolean {
  return permitted.length === 0 || permitted.includes(measurement);
}
