/**
 * `holdfast deploy generate`: fetches the signatures that are needed from the witness and from nodes with a new
 * address, writes the files, and prints the plan.
 */
import { print, say } from '#platform/output';
import { fail, HoldfastError } from '#protocol/base';
import { hostOf } from '../../clients/https.ts';
import { type Context, siteNamed } from '../../deployment/ceremonies/later-ceremonies.ts';
import { formerUrls, newlyMoved } from '../../deployment/certificates/addresses.ts';
import {
  possibleUrls,
  renewRequest,
  requestedHosts,
  requestOf,
  sitesWithOutdatedRequest,
} from '../../deployment/certificates/requests.ts';
import type { Deployment, Site } from '../../deployment/deployment.ts';
import { Generation } from '../../deployment/generate.ts';
import { listenersAt, siteNodes } from '../../deployment/hosts/node-access.ts';
import { fetchSignedRoots } from '../../deployment/logged/roots.ts';
import { type HostPlan, type Plan, showChanges, showDowntime } from '../../deployment/plan/plan.ts';
import { noteOf } from '../../deployment/release/release.ts';
import { hasSecretPerNode, missingSecretFiles, secretFileOf } from '../../deployment/snapshots/secrets.ts';
import { isPinned } from '../../deployment/snapshots/snapshots.ts';
import { nextSteps, showNext } from './next-steps.ts';
import type { AccessOptions } from './snapshot.ts';
import { generateAll, type LoadOptions, load } from './steps.ts';

interface GenerateOptions extends AccessOptions, LoadOptions {
  readonly dryRun?: true;
  readonly hideAccounts?: true;
  readonly resendToken?: readonly string[];
}

export async function generateFiles(options: GenerateOptions): Promise<void> {
  const context = await load(options);
  const hidesAccounts = options.hideAccounts;
  const resendsTokens = options.resendToken?.map(
    (name) => context.ceremonies.tokensOf(siteNamed(context, name).name).active,
  );
  // Run a preview even without --dry-run, so that an invalid deployment file is refused before any certificate
  // request or root is written.
  const preview = new Generation(context, { isPreview: true, hidesAccounts });
  if (options.dryRun) return showDryRun(context, preview.plan);
  for (const site of sitesWithOutdatedRequest(context)) await getRequest(context, site, options);
  for (const site of newlyMoved(context)) showMove(context, site);
  try {
    await fetchSignedRoots(context.deployment, context.ceremonies);
  } finally {
    // Write the other files even while the witness has not signed.
    await generateAll(context, { hidesAccounts, resendsTokens });
  }
}

/** Prints the plan without asking the nodes or the witness. */
function showDryRun(context: Context, plan: Plan): void {
  const { ceremonies, release } = context;
  const moved = sitesWithOutdatedRequest(context);
  const foreseen = withNewRequests(withNewSecrets(plan, context), context.deployment, moved);
  for (const site of newlyMoved(context)) showMove(context, site);
  showChanges(foreseen);
  showDowntime(foreseen);
  const signing = moved.map(({ name }) => ` ${name} must run, to sign a request for its new names.`).join('');
  const first =
    noteOf(release, ceremonies) === undefined
      ? 'Sign the release, which also writes the files: holdfast deploy sign'
      : `Run this command without --dry-run.${signing}`;
  showNext('Nothing is written.', [first, ...nextSteps(context, foreseen)]);
}

/** Returns the plan as it will be once each node has its own secret for snapshots. */
function withNewSecrets(plan: Plan, { deployment }: Context): Plan {
  const missing = hasSecretPerNode(deployment) ? missingSecretFiles(deployment) : [];
  if (missing.length === 0) return plan;
  const hosts = plan.hosts.map((host): HostPlan => {
    const isNew = missing.includes(secretFileOf(deployment, host.site));
    return isNew && (host.effect ?? 'reload') === 'reload' ? { ...host, effect: 'server' } : host;
  });
  return { ...plan, hosts, parts: [...plan.parts, 'snapshotJob'] };
}

/** Returns the plan as it will be once these sites have signed their certificate requests. */
function withNewRequests(plan: Plan, { tls }: Deployment, sites: readonly Site[]): Plan {
  const certificate = tls.acme ? 'none' : 'obtain';
  const hosts = plan.hosts.map(
    (host): HostPlan =>
      sites.includes(host.site) ? { ...host, certificate, effect: host.effect ?? 'reload' } : host,
  );
  return { ...plan, hosts };
}

async function getRequest(context: Context, site: Site, { metrics }: AccessOptions): Promise<void> {
  const { deployment } = context;
  const places = possibleUrls(context, site).map((url) => ({ ...site, url }));
  try {
    const listeners = metrics ? listenersAt(deployment, metrics) : await siteNodes(deployment, places);
    await renewRequest(context, site, listeners);
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    const message = `${site.name} has signed no request for its new names: ${error.message}. If it has lost its address, pass --metrics`;
    // Only warn if just the aliases are missing: a spare that has just taken over needs its files before it can run and
    // sign.
    if (!requestedHosts(requestOf(context, site.name)).includes(hostOf(site.url))) fail(error.code, message);
    say(`warning: ${message}`);
  }
}

function showMove(context: Context, site: Site): void {
  const until = isPinned(context.deployment) ? 'they get the new profile' : 'you publish';
  print(`${site.name} moves to ${site.url}.`);
  print(`Clients ask ${formerUrls(context, site)[0]} until ${until}.`);
}
