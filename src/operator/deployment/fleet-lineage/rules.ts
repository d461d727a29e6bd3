/** Validates the deployment files of successive fleets against each other. */
import { isDeepStrictEqual } from 'node:util';
import { fail } from '#protocol/base';
import type { NamedToken } from '../../ceremony/plans/kind.ts';
import type { Deployment } from '../deployment.ts';
import { readAuthority } from '../layout.ts';
import type { FleetLineage, Member } from './lineage.ts';

/**
 * Checks each fleet's deployment file against those of all earlier fleets.
 * @throws `configuration` with all problems of the first file that has any
 */
export function requireCompatible({ all }: FleetLineage): void {
  for (const [i, member] of all.entries()) {
    const problems = new Set(all.slice(0, i).flatMap((earlier) => problemsOf(member, earlier)));
    if (problems.size > 0)
      fail('configuration', [...problems].map((text) => `${member.deployment.file}: ${text}`).join('\n'));
  }
}

function problemsOf(member: Member, earlier: Member): string[] {
  const { deployment } = member;
  const { file, level } = earlier.deployment;
  const problems: string[] = [];
  // The root names each fleet in TPM custody, and hosts seal its witness, which a later deployment file does not have.
  if ([...earlier.deployment.sites, ...deployment.sites].some(({ custody }) => custody === 'tpm'))
    problems.push(
      'succeeds: a fleet in TPM custody is replaced by hand: see docs/reference/manual-operation.md',
    );
  if (deployment.level !== level && (level === 'logged' || earlier.state !== 'retired'))
    problems.push(`level: expected ${level}, as in ${file}`);
  const { witness, log, cosigners, standby, tokens } = deployment.logged ?? {};
  if (level === 'logged' && (witness || log || cosigners || standby || tokens))
    problems.push(
      'logged: remove log or witness, cosigners, standby and tokens: the first logged fleet has them',
    );
  if (deployment.at(deployment.release) === earlier.deployment.at(earlier.deployment.release))
    problems.push('release: name a copy of the archive, because each fleet keeps its signature beside it');
  if (earlier.state === 'retired') return problems;
  problems.push(...accountProblems(deployment, earlier.deployment));
  problems.push(...siteProblems(deployment, earlier.deployment));
  if (member.state !== 'planned') return problems;
  if (authorityOf(deployment) !== authorityOf(earlier.deployment))
    problems.push(
      `tls.caFile: expected the same authorities as in ${file}, because users' profiles have them`,
    );
  return [...problems, ...tokenProblems(deployment, earlier)];
}

const authorityOf = ({ at, tls }: Deployment) => tls.caFile && readAuthority(at(tls.caFile), 'tls.caFile');

/** Returns the settings from which an account's id is derived. */
const accountKeys = ({ name, login }: Deployment): Record<string, unknown> => ({
  name,
  'login.issuer': login.issuer,
  'login.tenant': login.tenant,
  'login.node.subjectClaim': login.node['subjectClaim'] ?? 'sub',
});

function accountProblems(deployment: Deployment, earlier: Deployment): string[] {
  const own = accountKeys(deployment);
  return Object.entries(accountKeys(earlier))
    .filter(([key, value]) => own[key] !== value)
    .map(([key, value]) => `${key}: expected ${value}, as in ${earlier.file}, or users find no account`);
}

/**
 * Reports site names and addresses that an earlier fleet uses. A site's name also names its token, folder and
 * containers.
 */
function siteProblems({ sites }: Deployment, earlier: Deployment): string[] {
  return (['name', 'url', 'peer'] as const).flatMap((key) => {
    const taken = sites
      .map((site) => site[key])
      .filter((value) => earlier.sites.some((old) => old[key] === value));
    return taken.length === 0
      ? []
      : `sites: give each a new ${key}, because ${earlier.file} uses ${taken.join(', ')}`;
  });
}

/**
 * Reports new tokens that could be mistaken for a token of an earlier fleet. A ceremony takes only blank tokens,
 * but a second token with the same label would make the first one ambiguous.
 */
function tokenProblems({ signing, sites }: Deployment, { deployment, ceremonies }: Member): string[] {
  const names = deployment.sites.flatMap(({ name }) => {
    const { active, spare } = ceremonies.tokensOf(name);
    return spare === undefined ? [active] : [active, spare];
  });
  const used = [ceremonies.signingToken, ...names].map((name) => ({
    name,
    token: ceremonies.locationOf(name),
  }));
  const wanted = [signing, ...sites.flatMap(({ token, spare }) => (spare ? [token, spare] : [token]))];
  return wanted.flatMap((token) =>
    used
      .filter((old) => mayBeConfused(token, old))
      .map(
        (old) =>
          `the token ${token.name} has the label or serial number of ${old.name} in ${deployment.file}: name a blank token, with a "label" of its own`,
      ),
  );
}

function mayBeConfused({ name, token }: NamedToken, { name: oldName, token: old }: NamedToken): boolean {
  // Tokens that consist of files cannot be confused, because each has its own folder.
  if ('softhsm' in token || 'softhsm' in old || token.tokenFiles) return false;
  if (token.module !== old.module || token.initString !== old.initString) return false;
  if (token.serial !== undefined && old.serial !== undefined) return token.serial === old.serial;
  return (
    isDeepStrictEqual(token.environment, old.environment) && (token.label ?? name) === (old.label ?? oldName)
  );
}
