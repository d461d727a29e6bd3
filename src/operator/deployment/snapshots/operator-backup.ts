/** Tells the operator which files to back up, so that another machine can take over, and which of them are secret. */
import { existsSync, globSync, readFileSync, statSync } from 'node:fs';
import { relative } from 'node:path';
import { namedFiles } from '../file/named-files.ts';
import { type Folder, readFleetLineage } from '../fleet-lineage/lineage.ts';
import {
  CEREMONIES,
  HOSTS,
  LOG_HOST,
  LOG_KEYS,
  OPERATOR,
  PUBLISHER,
  SETTINGS,
  SNAPSHOT_JOB,
  SNAPSHOT_SECRET,
  SNAPSHOT_SECRETS,
  shownPath,
} from '../layout.ts';

const KEY_BYTES_MAX = 16_384;

function isPrivateKey(file: string): boolean {
  const found = statSync(file, { throwIfNoEntry: false });
  if (!found?.isFile() || found.size > KEY_BYTES_MAX) return false;
  try {
    return readFileSync(file, 'latin1').includes('PRIVATE KEY');
  } catch {
    // A file that this user may not read is treated as a secret.
    return true;
  }
}

/** Whether a ceremony's folder contains SoftHSM tokens. Those are also copied to the host folders. */
const hasSoftHsm = ({ ceremonies }: Folder): boolean =>
  globSync('*/*/softhsm2.conf', { cwd: ceremonies.folder }).length > 0;

function secretsOf(folder: Folder): string[] {
  const { at } = folder.deployment;
  const named = namedFiles(folder.deployment).filter(({ isPublic }) => !isPublic);
  const keys = globSync('*', { cwd: at('.') }).filter((name) => isPrivateKey(at(name)));
  const own = [
    ...keys,
    SNAPSHOT_SECRET,
    SNAPSHOT_SECRETS,
    SNAPSHOT_JOB,
    OPERATOR,
    PUBLISHER,
    LOG_KEYS,
    LOG_HOST,
    SETTINGS,
  ];
  return [...new Set([...named.map(({ path }) => path), ...own.map(at)])].filter(existsSync).sort();
}

/** Returns the backup advice for the operator, with paths relative to the working directory. */
export function copySteps(folder: Folder): string[] {
  const { deployment } = folder;
  const shown = (path: string): string => shownPath(deployment, path);
  const isOutside = (path: string): boolean => /^\.\.(\/|$)/.test(relative(deployment.folder, path));
  const release = deployment.at(deployment.release);
  const needed = [
    ...readFleetLineage(folder).all.map((member) => member.deployment.folder),
    release,
    ...[`${release}.note`].filter(existsSync),
    ...namedFiles(deployment).map(({ path }) => path),
  ];
  const outside = [...new Set(needed.filter(isOutside))].map(shown);
  const tokens = `the SoftHSM tokens in ${shown(CEREMONIES)} and ${shown(HOSTS)}`;
  const secrets = [...secretsOf(folder).map(shown), ...(hasSoftHsm(folder) ? [tokens] : [])];
  const whole =
    shown(deployment.folder) === '.' ? 'this whole folder' : `the whole folder ${shown(deployment.folder)}`;
  return [
    `Keep copies of ${whole} in two places${outside.length > 0 ? `, with ${outside.join(', ')}` : ''}. Without it, the cards open no token.`,
    ...(secrets.length > 0 ? [`Encrypt the copies, because these are secret: ${secrets.join(', ')}.`] : []),
  ];
}
