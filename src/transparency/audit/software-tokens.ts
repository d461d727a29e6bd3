/**
 * Distinguishes a development fleet from a production fleet on software tokens, and describes what the latter
 * protects.
 */
import { NO_ID } from '#protocol/base';
import { type EntryFleet, type FleetEntry, simulatedNodes } from '#protocol/fleet';
import { signingFleets } from '#protocol/trust';

/**
 * Whether a fleet is for development: it has simulated tokens, and either has simulated TPMs or may run code
 * that nobody measured.
 */
function isForDevelopment(fleet: EntryFleet): boolean {
  const { measurements, custody = [] } = fleet;
  const runsAnyCode = measurements.length === 0 || measurements.some(({ digest }) => digest === NO_ID);
  return (
    simulatedNodes(fleet, true).length > 0 && (runsAnyCode || custody.some(({ host }) => host.simulated))
  );
}

export const hasDevelopmentFleet = (entry: FleetEntry): boolean =>
  signingFleets(entry).some(isForDevelopment);

/** @returns undefined if no fleet in use has software tokens, or if one is for development */
export function describeSoftwareTokens(entry: FleetEntry): string | undefined {
  const thresholds = signingFleets(entry)
    .filter((fleet) => simulatedNodes(fleet, true).length > 0)
    .map(({ fleet }) => fleet.threshold);
  if (thresholds.length === 0 || hasDevelopmentFleet(entry)) return undefined;
  const hosts = Math.min(...thresholds);
  return (
    'This vault keeps keys in software, not in security hardware. ' +
    `Guesses at a passcode stay limited against a stolen login, and against whoever takes over fewer than ${hosts} of its computers. ` +
    `Whoever controls ${hosts} of them, or has copies of their keys and PINs, can guess without limit. Its operator may be able to. ` +
    'A long passcode, a recovery code or a passkey withstands that, and six digits do not.'
  );
}
