/**
 * Sorts the test files into suites, which are the projects of vitest.config.ts. The first rule that matches a file
 * decides, so each file is in exactly one suite. A pattern is a path below `test`, without `.test.ts`.
 */
import { globSync } from 'node:fs';

export const SUITES = ['quick', 'full', 'nightly', 'vm'] as const;
export type Suite = (typeof SUITES)[number];

const QUICK = [
  'smoke',
  'protocol/{base,codec,fleet,quorum}/*',
  'protocol/oprf/{oprf,point}',
  'protocol/registration/{deal,seal,secretbox,unlock}',
  'protocol/statements/*.golden',
  'protocol/trust/verify',
  'client/history/format',
  'hsm/counters/contract',
  'native/generated',
  'docs/{disaster-rows,links,main-path,reference,remedies}',
  'project/{patterns,portable,suites}',
];

const VM = ['docs/{appliance-guide,tpm-custody}', 'e2e/appliance*'];

/** What CI runs of the folders that are nightly otherwise. */
const FULL = [
  'docs/{commands,guides}',
  'e2e/{demo,guess-limit,silence,tenant-reset,vault-page}',
  'e2e/hostile/*',
  'operator/deployment/machines',
  'operator/deployment/ceremonies/hsm-changes',
  'packages/examples',
];

const NIGHTLY = [
  '{docs,e2e,matrix,packages,torture}/**/*',
  'account/{known-faults,overlaps}',
  'appliance/{custody,invariants,real-tpm,refusals,seal-invariants,sealed-pin,transitions}',
  'backup/{memory,salvage}',
  'backup/cli/{interrupted,key-safety,killed,locked-backups,pasted,people,schedule}',
  'backup/device/{generated,key-risks,move}',
  'cli/completion',
  'client/{argon2id,authority,browser-faults,key-forms,missing-globals,vault-faults}',
  'client/backup-account/{interrupted,restored}',
  'client/browser/{closed-tab,memory,other-browsers,races,scenarios/scenarios}',
  'client/backups/{alerts,desktop,erase,losses,quota,windows}',
  'client/{embedded/backup-account,history/outages,notices/trial}',
  'client/rotation/{full-tokens,move,races,retiring-fleets,rotate}',
  'compat/{apply-upgrade,guests,production-manual,unmarked-histories,user-guides}',
  'compat/stored-{announcements,apps,deployment,migration,operations,own-log,restores,year-later}',
  'conformance/fleet',
  'hsm/counters/tree/nss',
  'hsm/pkcs11/{copy-modules,faults/lost-module,kryoptic,modules}',
  'model/{liveness,models,resync}',
  'native/{apps,backups,packages,react-native/hermes,trial}',
  'node/{copies,exchange/keycloak,pin,release/bill,release/manual,start}',
  'node/snapshot/{aftermath-*,faulty-part,invariants-*,left-behind}',
  'operator/{cli/dev,cli/dev-custody,custodians,doctor/output,fleet,publish,readmission,repeated-readmission}',
  'operator/ceremony/{by-hand,dry-run,other-plans,spare}',
  'operator/deployment/{*,ceremonies/*,appliances/appliance,appliances/setup-commands}',
  'operator/deployment/{certificates/tls-key,custodians/old-copies,fleet-lineage/lineage,hosts/kubernetes}',
  'operator/deployment/{release/patch,restore/takeovers}',
  'project/{bench,compose,image,kubernetes,operations-document,two-users}',
  'protocol/tlog/interop',
  'simulation/planted',
  'transparency/audit/{claims,evidence,fleet,tlog-policy}',
  'transparency/witness/{alerts,go-witness,interop,litewitness,recover,sign-subtree}',
];

const RULES: readonly (readonly [Suite, readonly string[]])[] = [
  ['quick', QUICK],
  ['vm', VM],
  ['full', FULL],
  ['nightly', NIGHTLY],
  ['full', ['**/*']],
];

const globOf = (pattern: string): string => `test/${pattern}.test.ts`;

export const SUITE_GLOBS = RULES.flatMap(([, patterns]) => patterns.map(globOf));

/** @returns paths from the project's root */
export function filesOf(suites: readonly Suite[]): string[] {
  const suiteByFile = new Map<string, Suite>();
  for (const [suite, patterns] of RULES)
    for (const file of globSync(patterns.map(globOf), { cwd: `${import.meta.dirname}/..` }))
      suiteByFile.getOrInsert(file, suite);
  return [...suiteByFile]
    .filter(([, suite]) => suites.includes(suite))
    .map(([file]) => file)
    .sort();
}
