/**
 * Keeps a release that the log has stopped permitting from being permitted again. An outdated configuration still
 * names it, and the release may have been dropped for a flaw. The check uses only the log, so it also works on a
 * rebuilt machine.
 */
import { fail, type Id } from '#protocol/base';
import type { EntryFleet, FleetEntry } from '#protocol/fleet';
import { tryVerify } from '#protocol/statements';
import { parseSignedEntry, signingFleets } from '#protocol/trust';
import type { OperatorState } from './state.ts';

/**
 * Returns the log's entries, newest first. `checkLog` has found each among the submitted ones. Following the
 * `previous` digests leaves out submitted entries that never reached the log.
 */
function loggedEntries(state: OperatorState, last: FleetEntry): FleetEntry[] {
  const submitted = state.allSubmitted.flatMap((note) => tryVerify(() => parseSignedEntry(note).entry) ?? []);
  const byDigest = new Map(submitted.map((entry) => [entry.digest, entry]));
  const entries: FleetEntry[] = [];
  for (let entry: FleetEntry | undefined = last; entry; entry = byDigest.get(entry.previous))
    entries.push(entry);
  return entries;
}

const permits = (fleets: readonly EntryFleet[], release: Id): boolean =>
  fleets.some(({ measurements }) => measurements.some(({ digest }) => digest === release));

/**
 * Refuses an entry that permits a dropped release again.
 * @param last the last entry of the log, which `checkLog` has verified
 * @throws `not-allowed`
 */
export function requireNoDroppedRelease(state: OperatorState, last: FleetEntry, next: FleetEntry): void {
  const entries = loggedEntries(state, last);
  for (const { fleet, measurements } of signingFleets(next)) {
    const own = (entry: FleetEntry) => entry.fleets.filter((listed) => listed.fleet.id === fleet.id);
    for (const { digest } of measurements) {
      // If this fleet never had the release, use the history of the other fleets, so that a new fleet does not
      // bring it back.
      const newest =
        entries.find((entry) => permits(own(entry), digest)) ??
        entries.find((entry) => permits(entry.fleets, digest));
      if (newest !== undefined && newest.sequence < last.sequence)
        fail(
          'not-allowed',
          `entry ${newest.sequence + 1} stopped permitting the release ${digest.slice(0, 12)}, which this configuration names. If the configuration is outdated, install the current one. To go back to that release, pass --permit-dropped-release`,
        );
    }
  }
}
