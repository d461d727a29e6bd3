/** Lets the admin of the snapshot job take snapshots and report drills, while the deployment's folder is offline. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { readConfiguration } from '#platform/system';
import { SNAPSHOT_JOB_CONFIG } from '../deployment/layout.ts';
import { jobConfig } from '../fleet-snapshots/job/config.ts';
import type { JobSettings } from '../fleet-snapshots/job/nodes.ts';

/** Returns the job's settings if there is no deployment file, because this is the folder of the job's admin. */
export function jobInPlaceOf(deploymentFile: string): JobSettings | undefined {
  const file = join(dirname(deploymentFile), SNAPSHOT_JOB_CONFIG);
  if (existsSync(deploymentFile) || !existsSync(file)) return undefined;
  const { value, at } = readConfiguration(file, jobConfig);
  return { ...value, at };
}
