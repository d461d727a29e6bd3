/**
 * Measures a fleet whose HSMs are slow for one call and fast for many at once, with as many sessions as
 * `holdfast token check` advises, against the same fleet without the delay.
 */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { HsmReport } from '../../src/hsm/provisioning/check/index.ts';
import { MAIN } from '../../src/operator/local/layout.ts';
import { temporaryFolder } from './cleanup.ts';
import { type FleetLoad, fleetRecoveries } from './fleet-recoveries.ts';
import { logProgress, report, round } from './report.ts';
import { moduleAt } from './slow-hsm.ts';
import { confIn, initToken, PIN } from './softhsm.ts';

const DEVICE_MS = 5;

export async function networkHsm(options: FleetLoad): Promise<void> {
  const sessions = advisedSessions(moduleAt(DEVICE_MS));
  const without = await fleetRecoveries({ ...options, deviceMs: 0 });
  const delayed = await fleetRecoveries({ ...options, deviceMs: DEVICE_MS, sessions });
  report('network-hsm', {
    deviceMs: DEVICE_MS,
    sessions,
    ofNoDelay: round(delayed.recoveries / without.recoveries),
    registrationsOfNoDelay: round(delayed.registrations / without.registrations),
  });
}

function advisedSessions(module: string): number {
  logProgress('holdfast token check');
  const { folder } = temporaryFolder();
  initToken(folder);
  writeFileSync(join(folder, 'pin'), PIN, { mode: 0o600 });
  const command = [
    MAIN,
    'token',
    'check',
    '--module',
    module,
    '--label',
    'bench',
    '--pin-file',
    join(folder, 'pin'),
    '--json',
  ];
  const env = { ...process.env, SOFTHSM2_CONF: confIn(folder) };
  const hsm = JSON.parse(execFileSync(process.execPath, command, { env, encoding: 'utf8' })) as HsmReport;
  const sessions = hsm.trials.find(({ what }) => what === 'evaluations')?.numbers?.['tokenSessions'];
  if (sessions === undefined) throw new Error('holdfast token check advises no sessions');
  return sessions;
}
