/** All kinds of ceremonies, by the name of their plan. */
import { fail } from '#protocol/base';
import { certifySpareKind } from './certify-spare.ts';
import { changeCustodyKind } from './change-custody.ts';
import { deploymentKind } from './deployment.ts';
import { developmentFleetKind } from './development-fleet.ts';
import { developmentSpareKind } from './development-spare.ts';
import { enrolHostKind } from './enrol-host.ts';
import { firstFleetKind } from './first-fleet.ts';
import { handOverKind } from './hand-over.ts';
import type { CeremonyKind } from './kind.ts';
import { nextRootKind } from './next-root.ts';
import { nextSpareKind } from './next-spare.ts';
import { operatorKeysKind } from './operator-keys.ts';
import { prepareSpareKind } from './prepare-spare.ts';
import { proposeSpareKind } from './propose-spare.ts';
import { releaseSigningKind } from './release-signing.ts';
import { remoteSigningKind } from './remote-signing.ts';
import { replaceNodeKind } from './replace-node.ts';
import { replaceSpareKind } from './replace-spare.ts';
import { retireFleetKind } from './retire-fleet.ts';
import { retirementKind } from './retirement.ts';
import { rootKeysKind } from './root-keys.ts';
import { takeOverKind } from './take-over.ts';
import { tlsRenewalKind } from './tls-renewal.ts';

export const CEREMONY_KINDS: readonly CeremonyKind[] = [
  developmentFleetKind,
  firstFleetKind,
  prepareSpareKind,
  replaceNodeKind,
  tlsRenewalKind,
  retireFleetKind,
  releaseSigningKind,
  rootKeysKind,
  nextRootKind,
  changeCustodyKind,
];

/**
 * Looks a kind of ceremony up by its name.
 * @throws `malformed` if this version does not know the plan
 */
export function kindOf(name: unknown): CeremonyKind {
  // Only `holdfast deploy` and `holdfast dev` perform these.
  const unlisted = [
    deploymentKind,
    enrolHostKind,
    handOverKind,
    takeOverKind,
    remoteSigningKind,
    nextSpareKind,
    proposeSpareKind,
    certifySpareKind,
    replaceSpareKind,
    retirementKind,
    operatorKeysKind,
    developmentSpareKind,
  ];
  const found = [...CEREMONY_KINDS, ...unlisted].find((kind) => kind.name === name);
  return (
    found ??
    fail('malformed', 'this version knows no such plan', {
      plan: String(name),
      known: CEREMONY_KINDS.map((kind) => kind.name).join(' '),
    })
  );
}
