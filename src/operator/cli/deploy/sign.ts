/**
 * `holdfast deploy sign`: signs the release that the deployment file names. With `--publish`, the same custodians
 * also publish an entry that permits the release.
 */
import { relative } from 'node:path';
import { obtainPin } from '#hsm/config';
import { say, stderrLogger } from '#platform/output';
import { fail, type Secret } from '#protocol/base';
import { REMOTE_SIGNING } from '../../ceremony/plans/remote-signing.ts';
import { readOperatorConfig } from '../../config.ts';
import {
  type Context,
  newKeyParameters,
  signParameters,
} from '../../deployment/ceremonies/later-ceremonies.ts';
import { remoteSignParameters } from '../../deployment/ceremonies/remote-signing.ts';
import type { Deployment } from '../../deployment/deployment.ts';
import { publisherOf } from '../../deployment/fleet-lineage/links.ts';
import { requireSameFleet } from '../../deployment/generate.ts';
import { OPERATOR_CONFIG, SIGNING_SOCKET } from '../../deployment/layout.ts';
import { signedRoots } from '../../deployment/logged/roots.ts';
import { showDowntime } from '../../deployment/plan/plan.ts';
import { noteOf } from '../../deployment/release/release.ts';
import { publish } from '../../publish/publish.ts';
import { absenceIn } from '../operator/publish.ts';
import { askPublishingCards, runWithCards } from '../operator/run-publishing.ts';
import { nextSteps, showNext } from './next-steps.ts';
import { generateAll, type HoldOptions, hold, type LoadOptions, load, perform, writeFiles } from './steps.ts';

export interface SignOptions extends LoadOptions, HoldOptions {
  readonly newKey?: true;
  readonly remote?: readonly string[];
  readonly publish?: true;
  readonly permitDroppedRelease?: true;
  readonly without?: readonly string[];
}

interface Signing {
  readonly kind: string;
  readonly parameters: object;
}

export async function signRelease(options: SignOptions): Promise<void> {
  const loaded = await load(options);
  // Require an existing fleet. Otherwise this ceremony would take the place of the first one.
  requireSameFleet(loaded.deployment, loaded.ceremonies);
  if (options.without && !options.publish) fail('configuration', '--without needs --publish');
  if (options.newKey) return hold(loaded, 'release-signing', newKeyParameters(loaded), options);
  if (options.publish && loaded.deployment.runtime === 'appliance')
    fail('not-allowed', 'images of appliances are signed offline: leave out --publish');
  const publishes = options.publish === true && signedRoots(loaded.deployment).length > 0;
  if (options.publish && !publishes) say('This fleet has no log, so there is nothing to publish.');
  const signing =
    noteOf(loaded.release, loaded.ceremonies) === undefined
      ? signingOf(loaded, options, publishes)
      : undefined;
  if (publishes && !options.script && !options.check) return signAndPublish(loaded, signing, options);
  return signing ? hold(loaded, signing.kind, signing.parameters, options) : generateAll(loaded);
}

function signingOf(loaded: Context, { remote }: SignOptions, isOnline: boolean): Signing {
  if (remote) return { kind: REMOTE_SIGNING, parameters: remoteSignParameters(loaded, remote) };
  // Declare the network, so that the observer does not confirm as offline a machine that is about to publish.
  const network = isOnline && { network: 'the network over which it publishes the release' };
  return { kind: 'release-signing', parameters: { ...signParameters(loaded, loaded.release), ...network } };
}

async function signAndPublish(
  loaded: Context,
  signing: Signing | undefined,
  options: SignOptions,
): Promise<void> {
  const config = publisherOf(loaded.deployment).at(OPERATOR_CONFIG);
  const done = new AbortController();
  using cleanup = new DisposableStack();
  cleanup.defer(() => done.abort());
  // Open the socket for the publishing cards before the signing ceremony, so that each custodian logs in
  // only once for both.
  const given =
    options.remote && waitForPublishingCards(loaded.deployment, config, done.signal, signing !== undefined);
  if (signing) await perform(loaded, signing.kind, signing.parameters, options);
  say('\nThe release is signed. If publishing fails now, mend the cause and run this command again.');
  const { ceremonies, plan } = await writeFiles(loaded);
  await runWithCards(
    { config },
    (context) =>
      publish(context, {
        ...absenceIn(context, options),
        permitDroppedRelease: options.permitDroppedRelease,
      }),
    () => given ?? askPublishingCards(loaded.deployment),
  );
  showDowntime(plan);
  const published = { ...plan, parts: plan.parts.filter((part) => part !== 'log'), hasNewRelease: false };
  showNext('The log permits the release.', nextSteps({ ...loaded, ceremonies }, published));
}

function waitForPublishingCards(
  deployment: Deployment,
  config: string,
  stop: AbortSignal,
  isSigning: boolean,
): Promise<Secret<string>> {
  const [token = fail('alarm', 'a configuration without an entry-signing token')] =
    readOperatorConfig(config).release;
  const sockets = [
    ...(isSigning ? [deployment.at(SIGNING_SOCKET)] : []),
    token.pin?.custodians?.socket ?? '',
  ];
  say(
    `Each custodian runs: holdfast custodian give ${sockets.map((path) => `--socket ${relative('.', path)}`).join(' ')}`,
  );
  const pin = obtainPin(token, { logger: stderrLogger(), stop });
  // Suppress an unhandled rejection: nobody awaits the PIN if the ceremony fails, or if the log has the entry already.
  pin.catch(() => undefined);
  return pin;
}
