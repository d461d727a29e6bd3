/** Reaches the nodes with the snapshot job's configuration: on its machine, or in the folder of its admin. */
import { readAuthorities } from '#platform/system';
import { fail } from '#protocol/base';
import { type TlsEndpoint, whyUnusable } from '../../clients/node-pages.ts';
import { readSnapshotSecret, type SnapshotNode, snapshotNode, unreachableNode } from '../client.ts';
import type { JobConfig } from './config.ts';

export type JobSettings = Readonly<JobConfig> & { readonly at: (path: string) => string };

export function endpointsOf({ at, urls, caFile, secretFile }: JobSettings): TlsEndpoint[] {
  const ca = caFile && readAuthorities(at(caFile), 'caFile');
  return urls.map((url, i) => {
    const file = typeof secretFile === 'string' ? secretFile : secretFile[i];
    const path = at(file ?? fail('configuration', `secretFile: there is none for ${url}`));
    return { url, ca, secret: readSnapshotSecret(path, 'secretFile') };
  });
}

export function jobNodes(job: JobSettings): Promise<SnapshotNode[]> {
  return Promise.all(
    endpointsOf(job).map(async (endpoint) => {
      const why = await whyUnusable(endpoint);
      return why === undefined ? snapshotNode(endpoint, endpoint.secret) : unreachableNode(endpoint.url, why);
    }),
  );
}
