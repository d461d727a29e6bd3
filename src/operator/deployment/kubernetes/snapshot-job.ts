/** Generates the kustomization of the CronJob that takes the daily snapshot (docs/operate/apply.md). */
import type { Deployment } from '../deployment.ts';
import { deployFile, type Files } from '../layout.ts';
import { type Addition, fieldPatch, kustomization } from './kustomize.ts';

const POD = '/spec/jobTemplate/spec/template/spec';

/**
 * Generates the CronJob's files.
 * @param fleet the start of the fleet's id
 * @param etc the paths of the job's settings
 */
export function cronJobFiles(
  { image = '', snapshots }: Deployment,
  fleet: string,
  etc: readonly string[],
): Files {
  const keys = {
    // The namespace includes the fleet's id, because a fleet and its successor may run their jobs in one cluster.
    namespace: `holdfast-snapshot-${fleet}`,
    secretGenerator: [{ name: 'holdfast-snapshot', files: etc }],
  };
  const resources = {
    'namespace.yaml': deployFile('kubernetes/example/namespace.yaml'),
    'cron-job.yaml': deployFile('kubernetes/snapshot-job/cron-job.yaml'),
  };
  return kustomization(image, keys, [
    { resources },
    snapshots.to.startsWith('s3:') ? {} : volumeAt(snapshots.to),
  ]);
}

function volumeAt(mountPath: string): Addition {
  const name = 'holdfast-snapshots';
  const add = (list: string, item: object) =>
    fieldPatch('For "snapshots.to".', { kind: 'CronJob' }, `${POD}/${list}/-`, item);
  return {
    resources: { 'volume.yaml': deployFile('kubernetes/snapshot-job/volume.yaml') },
    patches: [
      add('volumes', { name, persistentVolumeClaim: { claimName: name } }),
      add('containers/0/volumeMounts', { name, mountPath }),
    ],
  };
}
