/**
 * Gets the fleet keys that this device trusts: a pinned entry as it is, or a bundle that verifies under the
 * pinned root. It reports every bundle that does not verify or may be outdated.
 */

import { join } from 'node:path';
import {
  type Fetch,
  type FleetKeys,
  type LearnedFleet,
  loadFleetKeys,
  type RefusedBundle,
  type TrustStore,
} from '#client';
import { minCosignersOf, parseTrustState, serialiseTrustState } from '#client/internal';
import { fileStorage } from '#client/node';
import { fastVerify } from '#platform/openssl';
import { readJsonLine } from '#platform/system';
import { type Id, isLapse, utf8 } from '#protocol/base';
import { hash } from '../../format/hashes.ts';
import type { DeviceHome } from '../home.ts';
import type { Profile } from '../state.ts';
import type { Log } from '../ui.ts';

/**
 * Returns the options that the SDK needs to get the fleet's keys. They replace `verify`, which in JavaScript
 * took a third of the time of a status.
 */
export function trustOf(profile: Profile, fetch: Fetch, log: Log) {
  const { tenant, allowSimulated, accounts } = profile;
  const subjectClaim = typeof accounts === 'string' ? 'sub' : (accounts.subjectClaim ?? 'sub');
  const pinned =
    'entryFile' in profile
      ? { entry: readJsonLine(profile.entryFile, 'entryFile') }
      : {
          root: readJsonLine(profile.rootFile, 'rootFile'),
          urls: profile.urls,
          minCosigners: minCosignersOf(profile),
          allowTpmOnly: profile.allowTpmOnly ?? false,
          ...(profile.custody && { custody: profile.custody }),
        };
  const report = ({ from, why }: RefusedBundle) =>
    log(`warning: the fleet keys from ${from} are refused: ${why} Tell the operator.`);
  return {
    profile: { tenant, allowSimulated, subjectClaim, ...pinned },
    report,
    fetch,
    verify: fastVerify(),
  };
}

/**
 * Gets the keys without a login.
 * @param where the fleet that a backup names, or the one that takes registrations
 * @throws `untrusted-bundle`, `no-quorum`, `configuration`
 */
export async function readFleetKeys(
  home: DeviceHome,
  own: Profile,
  where: Id | 'active',
  fetch: Fetch,
  log: Log,
): Promise<FleetKeys> {
  const stores = { trustStore: (root: string) => trustStoreIn(home, root) };
  return warnOf(await loadFleetKeys({ ...trustOf(own, fetch, log), stores, fleet: where }), log);
}

/**
 * Returns the store for the fleet keys that this device has seen under one root.
 * @param root the text of the pinned root; each deployment has its own store
 */
export function trustStoreIn(home: DeviceHome, root: string): TrustStore {
  const files = fileStorage(join(home.path, 'fleets'));
  const name = `${hash(utf8(root))}.json`;
  const load: TrustStore['load'] = async () => {
    const text = await files.getItem(name);
    return typeof text === 'string' ? parseTrustState(text) : undefined;
  };
  const save: TrustStore['save'] = async (state) => {
    // Another command may have seen more meanwhile.
    const now = (await load())?.seen;
    const { sequence, origin, size } = state.seen;
    if (now?.origin === origin && (now.sequence > sequence || now.size > size)) return;
    await files.setItem(name, serialiseTrustState(state));
  };
  return { load, save: (state) => home.withLock(() => save(state)) };
}

export function warnOf<Keys extends FleetKeys>(keys: Keys, log: Log): Keys {
  for (const line of keys.learned ? warningsOf(keys.learned) : []) log(line);
  return keys;
}

/** Leaves out the warning about simulated tokens, because the person saw it when allowing them. */
function warningsOf({ verdict, split }: LearnedFleet): readonly string[] {
  const warnings = verdict.checks.filter(({ name, result }) => result === 'warning' && name !== 'simulated');
  const lines = warnings.map(
    (check) =>
      `warning: ${isLapse(check) ? 'the service is out of date' : 'the fleet keys'} (${check.name}): ${check.message}`,
  );
  if (split === undefined) return lines;
  return [
    ...lines,
    `warning: ${split[0].from} and ${split[1].from} show two different histories of the log: tell others. Nothing is registered.`,
  ];
}

/**
 * Returns the profile whose keys and account service count for this fleet (v1/fleet.ts). Never save it.
 */
export function profileFor(profile: Profile, fleet: Id | 'active' | undefined): Profile {
  const { previous, user } = profile;
  return previous !== undefined && previous.fleet === fleet ? { ...previous.profile, user } : profile;
}
