/**
 * Reads and fetches the roots of a logged deployment. The operator signs each root in a ceremony, and the witness
 * signs it afterwards. The folder `roots` has only those that both have signed.
 */
import { existsSync } from 'node:fs';
import { writeAtomically } from '#platform/system';
import { equalBytes, fail, fromUtf8 } from '#protocol/base';
import { standbyWitnessOf, takeoverOf } from '#protocol/publishing';
import { openRoot, parseRoot, type Root, verifyNextRoot } from '#protocol/trust';
import { readRoots, signAsOwnLog } from '#transparency/witness';
import { ROOT_FILE } from '../../ceremony/steps/sign-root.ts';
import { Web } from '../../clients/https.ts';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import type { Deployment } from '../deployment.ts';
import { publisherOf } from '../fleet-lineage/links.ts';
import { LOG_KEYS, REQUEST_FILE, ROOTS } from '../layout.ts';
import { readPartners } from './partners.ts';

/** Returns the roots that both sides have signed, oldest first. While there is none, the deployment is pinned. */
export function signedRoots(deployment: Deployment): readonly Root[] {
  const { at, level } = deployment.level === 'logged' ? publisherOf(deployment) : deployment;
  return level === 'logged' && existsSync(at(`${ROOTS}/1.root.json`)) ? readRoots(at(ROOTS), ROOTS) : [];
}

/** Returns the roots as the operator signed them, newest first. */
export const proposedRoots = (ceremonies: CeremonyHistory): Root[] =>
  ceremonies.files(ROOT_FILE).map(parseRoot);

/** Returns the root that waits for the witness's signature, if there is one. */
export function pendingRoot(deployment: Deployment, ceremonies: CeremonyHistory): Root | undefined {
  const [newest] = deployment.level === 'logged' ? proposedRoots(ceremonies) : [];
  return newest !== undefined && newest.version > signedRoots(deployment).length ? newest : undefined;
}

async function downloadRoot(deployment: Deployment, name: string): Promise<string> {
  const { url, authority } = readPartners(deployment).witness;
  await using web = new Web({ authority, who: `the witness, which must have joined with ${REQUEST_FILE},` });
  const bytes = await web.get(`${url}/roots/${name}`);
  return fromUtf8(
    bytes ??
      fail('missing', `the witness has no ${name} yet: it must join with ${REQUEST_FILE}, and restart`),
  );
}

/**
 * Saves the pending roots with the witness's signature. It downloads them, or signs them if the operator runs the
 * log. A root is accepted only if a ceremony of this deployment signed the same bytes.
 * @throws `missing` while the witness has not signed; `unreachable`; `alarm` if it serves another root
 */
export async function fetchSignedRoots(deployment: Deployment, ceremonies: CeremonyHistory): Promise<void> {
  const own = deployment.logged?.log;
  for (
    let pending = pendingRoot(deployment, ceremonies);
    pending;
    pending = pendingRoot(deployment, ceremonies)
  ) {
    // Skip a root that was made for an outside witness that never joined. "holdfast deploy root" replaces it.
    if (own && !pending.operatorRunsLog) return;
    const before = signedRoots(deployment).at(-1);
    const name = `${(before?.version ?? 0) + 1}.root.json`;
    const text = own
      ? await signAsOwnLog(deployment.at(LOG_KEYS), own.url, pending)
      : await downloadRoot(deployment, name);
    const root = openRoot(text);
    const isOurs = proposedRoots(ceremonies).some((proposed) =>
      equalBytes(proposed.signedBytes, root.signedBytes),
    );
    if (!isOurs || name !== `${root.version}.root.json`)
      fail('alarm', `the witness serves a ${name} that no ceremony of this deployment signed`);
    if (before !== undefined) verifyNextRoot(before, root);
    // Check now that the takeover is signed in advance. Otherwise the standby witness would fail only when it is
    // needed.
    if (standbyWitnessOf(root)) takeoverOf(root);
    writeAtomically(deployment.at(`${ROOTS}/${name}`), root.text, { isPublic: true });
  }
}
