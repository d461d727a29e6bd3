/** `holdfast appliance drill`: sends a fleet snapshot to the host of a spare, whose agent drills it. */
import { fetchStatus } from '#appliance/operator-client';
import type { SnapshotDrill } from '#hsm/provisioning';
import { fail } from '#protocol/base';
import { askHost, reachHost } from '../../appliance/custody-calls.ts';
import { batchesOf, scanSnapshot } from '../../fleet-snapshots/file.ts';
import type { Signer } from '../../signer.ts';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import type { Deployment } from '../deployment.ts';

export async function drillHost(
  ceremonies: CeremonyHistory,
  spare: string,
  path: string,
  signer: Signer,
): Promise<SnapshotDrill> {
  const host =
    ceremonies.tpmCustodyOf(spare)?.published.host ??
    fail('not-allowed', `${spare} is no token in TPM custody. For others, use "holdfast deploy drill"`);
  // A damaged file must not look like a damaged spare.
  await scanSnapshot(path);
  const { access, image } = await reachHost(host, signer);
  let isFirst = true;
  for await (const lines of batchesOf(path)) {
    await askHost(access, 'drill', { lines, isFirst });
    isFirst = false;
  }
  const result = await askHost<SnapshotDrill>(access, 'drill', { lines: [], isFirst });
  ceremonies.records.saveDrilledImage(spare, image);
  return result;
}

/** A receipt ends the alert that an upgrade has raised. @throws `not-allowed`; `unreachable` */
export async function requireUpgraded(
  { sites }: Deployment,
  ceremonies: CeremonyHistory,
  spare: string,
): Promise<void> {
  const site = sites.map(({ name }) => ceremonies.tokensOf(name)).find((tokens) => tokens.spare === spare);
  const [own, serving] = [spare, site?.inForce ?? ''].map(
    (token) => ceremonies.tpmCustodyOf(token)?.appliance.url,
  );
  if (own && serving && (await fetchStatus(own)).serial < (await fetchStatus(serving)).serial)
    fail(
      'not-allowed',
      `${spare} has missed an upgrade, and gets no receipt: run "holdfast appliance upgrade ${spare}"`,
    );
}
