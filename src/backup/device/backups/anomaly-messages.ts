/** Describes a backup that looks like an accident (backup/retention/anomalies.ts), and refuses it. */

import { fail } from '#protocol/base';
import type { Anomaly } from '../../retention/anomalies.ts';

/**
 * Refuses a backup that looks like an accident, and names the option that allows it.
 * @throws `other-than-before`
 */
export function refuseAnomaly(anomaly: Anomaly, folder: string): never {
  return fail(
    'other-than-before',
    `${describeAnomaly(anomaly, folder)}. If this is right, pass ${OPTIONS[anomaly.kind]}`,
  );
}

const OPTIONS: Readonly<Record<Anomaly['kind'], string>> = {
  'new-place': '--new-place',
  'other-folder': '--other-folder',
  smaller: '--smaller',
};

const day = (ms: number): string => new Date(ms).toISOString().slice(0, 10);

export function describeAnomaly(anomaly: Anomaly, folder: string): string {
  if (anomaly.kind === 'new-place')
    return `${anomaly.place} had a backup of this device on ${day(anomaly.lastMs)}, but has none now. Perhaps its disk is not connected`;
  const { version, summary: record } = anomaly.last;
  const when = day(version.startedMs ?? 0);
  if (anomaly.kind === 'other-folder')
    return `this device backed up ${record.folder} here (${when}), and never ${folder}`;
  const [was, is] = [record, anomaly].map(({ files, bytes }) => `${files} files with ${bytes} bytes`);
  return `${folder} has lost most of its content: its last backup (${when}) has ${was}, and now there are ${is}`;
}
