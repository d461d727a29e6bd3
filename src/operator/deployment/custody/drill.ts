/** Implements `holdfast appliance drill`: sends a fleet snapshot to a spare's host, whose agent tests that it opens. */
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
    fail('not-allowed', `${spare} is not in TPM custody. To drill it, use "holdfast deploy drill"`);
  // Verify the snapshot first, so that a damaged file does not look like a damaged spare.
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

/**
 * Refuses a drill receipt for a spare that runs an older image than its site, because the receipt would clear the
 * alert that the upgrade has raised.
 * @throws `not-allowed`; `unreachable`
 */
export async function requireUpgraded(
  { sites }: Deployment,
  ceremonies: CeremonyHistory,
  spare: string,
): Promise<void> {
  const site = sites.map(({ name }) => ceremonies.tokensOf(name)).find((tokens) => tokens.spare === spare);
  const [own, serving] = [spare, site?.active ?? ''].map(
    (token) => ceremonies.tpmCustodyOf(token)?.appliance.url,
  );
  if (own && serving && (await fetchStatus(own)).serial < (await fetchStatus(serving)).serial)
    fail(
      'not-allowed',
      `${spare} has missed an upgrade, and gets no receipt: run "holdfast appliance upgrade ${spare} --image FOLDER --key KEY"`,
    );
}
