/**
 * `holdfast deploy upgrade`: upgrades a fleet in TPM custody to its next image.
 *   build -> sign -> the witness approves -> publish -> wait -> sites -> spares -> withdraw the old image
 * It keeps no state of its own, and can be stopped and run again between any two steps.
 */
import { basename, dirname, join } from 'node:path';
import type { Command } from 'commander';
import {
  type BuildOptions,
  ensureImage,
  hasImage,
  IMAGE,
  requireAdditions,
  serialOf,
} from '#appliance/image';
import { say } from '#platform/output';
import { readBytes } from '#platform/system';
import { equalBytes, fail } from '#protocol/base';
import { Web } from '../../clients/https.ts';
import { Rollout } from '../../deployment/appliances/rollout.ts';
import { type Context, signParameters } from '../../deployment/ceremonies/later-ceremonies.ts';
import { writeKeys } from '../../deployment/file/edit.ts';
import { loggedOf } from '../../deployment/logged/partners.ts';
import { noteOf, type Release, readRelease } from '../../deployment/release/release.ts';
import { atLeast, withBuildOptions } from '../image-options.ts';
import { toObserve } from './build.ts';
import { showNext } from './next-steps.ts';
import { partnersObstacle, publishWithCards } from './publishing.ts';
import { load, perform, writeFiles } from './steps.ts';
import { type Attendance, type AttendanceOptions, atTerminal, attendedCommand } from './up.ts';

interface Options extends AttendanceOptions, Omit<BuildOptions, 'out'> {
  readonly without?: readonly string[];
}

export function upgradeCommand(): Command {
  return withBuildOptions(attendedCommand('upgrade'))
    .description(
      'under TPM custody: build, sign and publish the next image, and bring it to all sites and spares',
    )
    .requiredOption('--serial <n>', "the new image's number, which is higher than the last", atLeast(2))
    .option('--without <spares...>', 'leave out these dead spares, which cannot get this image later')
    .action((release: string, options: Omit<Options, 'release'>) =>
      atTerminal(options, (attendance) => upgradeFleet({ ...options, release }, attendance)),
    );
}

async function upgradeFleet(options: Options, attendance: Attendance): Promise<void> {
  const { file, serial, without = [] } = options;
  const { signer, askCards, wait } = attendance;
  const { measurement } = await signImage(options, attendance);
  // Reload the deployment for each step: days pass here, in which a host may be replaced, or a later upgrade begun.
  const current = async (): Promise<Context> => {
    const context = await load({ file });
    return context.release.measurement === measurement
      ? context
      : fail('not-allowed', `${file} names another image now, so the upgrade to image ${serial} ends`);
  };
  const rollout = async (): Promise<Rollout> => new Rollout(await current(), signer, say);
  const publish = async (): Promise<void> => {
    await writeFiles(await current());
    await wait(async () => partnersObstacle(await current()));
    await publishWithCards(await current(), askCards);
  };

  if (loggedOf((await current()).deployment).measurements.length > 0) {
    await publish();
    await wait(async () => (await rollout()).gateObstacle());
    await wait(async () => (await rollout()).sparesObstacle(without));
    await (await rollout()).upgrade(without);
    await current();
    writeKeys(file, { 'logged.measurements': [] });
  }
  await publish();
  const { spares } = await rollout();
  const leftOut = (await current()).ceremonies.records.leftOutAmong(spares);
  showNext(`The fleet runs image ${serial}, and the log permits no other.`, [
    ...leftOut.map((name) => `${name} was left out: replace it.`),
    'Drill each spare with "holdfast appliance drill SPARE SNAPSHOT --key KEY", and then switch it off.',
  ]);
}

/**
 * Builds and signs the next image. The deployment file names it only once it is signed, because an unsigned image
 * would block all other commands.
 */
async function signImage(options: Options, { signer, wait }: Attendance): Promise<Release> {
  const { file, serial, key } = options;
  const before = await load({ file });
  const { deployment, ceremonies } = before;
  const hosts = new Rollout(before, signer, say);
  const imagesUrl = requireUpgradable(before, hosts, options);
  let running: string[] = [];
  // Wait for the hosts, because an interrupted run may have left one restarting.
  await wait(async () => {
    running = await hosts.runningImages();
    return undefined;
  });

  const isNamed = serial === serialOf(before.release);
  const path = isNamed ? deployment.release : join(dirname(deployment.release), `image-${serial}`);
  const out = deployment.at(path);
  const isNew = !hasImage(out);
  if (isNew) requireAdditions(before.release.file, options);
  await ensureImage({ ...options, out }, say);
  const release = await readRelease({ ...deployment, release: path });

  if (noteOf(release, ceremonies) === undefined) {
    say(toObserve(out));
    // Without --wait, stop here until the people have met. With --wait, the command waits at the ceremony's
    // first question instead.
    if (isNew && !options.wait) await wait(async () => 'Meet the observers and the custodians.');
    // Check that the image's sources are served. Skip the check once the ceremony has begun, because this
    // machine may then be offline.
    if (ceremonies.unfinished === undefined) await wait(() => servingObstacle(imagesUrl, out));
    const context = { ...(await load({ file })), release };
    const keys = new Map([[deployment.people.operator.name, key]]);
    await perform(context, 'release-signing', signParameters(context, release), { key: keys });
  }
  const others = new Set([...loggedOf(deployment).measurements, ...running]);
  others.delete(release.measurement);
  writeKeys(file, { release: path, 'logged.measurements': [...others] });
  return release;
}

/** Checks that the fleet can be upgraded to this serial number, and returns the URL at which images are served. */
export function requireUpgradable(
  { deployment, ceremonies, release }: Context,
  { spares }: Pick<Rollout, 'spares'>,
  { file, serial, without = [] }: Pick<Options, 'file' | 'serial' | 'without'>,
): string {
  if (ceremonies.policy === undefined)
    fail(
      'not-allowed',
      'the hosts have no sealed policy: use "holdfast deploy sign" and "holdfast appliance upgrade NODE --image FOLDER --key KEY"',
    );
  if (serial < serialOf(release))
    fail('configuration', `--serial: ${file} names image ${serialOf(release)}, and hosts never go back`);
  const unknown = without.find((name) => !spares.includes(name));
  if (unknown !== undefined)
    fail('configuration', `--without: ${unknown} is none of the spares ${spares.join(', ')}`);
  return (
    loggedOf(deployment).imagesUrl ??
    fail(
      'configuration',
      `${file}: logged.imagesUrl: say where the images are served, so that others can rebuild them`,
    )
  );
}

/** Checks that the image's sources are served, because the witness admits no image whose sources it cannot fetch. */
async function servingObstacle(imagesUrl: string, folder: string): Promise<string | undefined> {
  const url = `${imagesUrl.replace(/\/$/, '')}/${encodeURIComponent(basename(folder))}`;
  await using web = new Web({ who: 'the server of logged.imagesUrl' });
  const served = await web.get(`${url}/${IMAGE.facts}`);
  return served && equalBytes(served, readBytes(join(folder, IMAGE.facts)))
    ? undefined
    : `Serve ${folder} at ${url}.`;
}
