/**
 * Implements `holdfast witness join`, which accepts an operator's request. The witness signs the root in it, and
 * lets the operator submit entries. A cosigner begins to cosign the log. Both join again for each later root. A
 * standby only checks its keys, until a request asks it to take over.
 */
import { dirname, join } from 'node:path';
import type { PinOptions } from '#hsm/config';
import { withLockFile } from '#platform/deployment';
import { readJson, writeAtomically } from '#platform/system';
import { equalBytes, fail, jsonText, systemClock } from '#protocol/base';
import { parseVkey, type Vkey } from '#protocol/notes';
import {
  draftTakeover,
  hasWitness,
  signAsWitness,
  standbyWitnessOf,
  witnessIdOf,
} from '#protocol/publishing';
import * as v from '#protocol/schema';
import { openRoot, parseRoot, ROOT_BYTES_MAX, type Root, tufKeyId, verifyNextRoot } from '#protocol/trust';
import { type Config, type ConfigFile, configSchema, type LogConfig, readConfig } from './config.ts';
import { Files } from './files.ts';
import { lockDataFolder } from './folder-lock.ts';
import { withRootKey } from './keys/root.ts';
import { isStandingBy, newestRootOf } from './log/roots.ts';
import type { Request, Takeover } from './partner-files.ts';
import { readMarkedKeys } from './setup.ts';
import { followRoot, watchOf } from './standby/follow.ts';
import { importLog, requireReplaced } from './standby/import-log.ts';
import { askCosigners } from './standby/reports.ts';
import { rootBeforeTakeover } from './standby/takeover.ts';
import { readObservation } from './standby/watcher.ts';

export interface JoinOptions extends PinOptions {
  /** Shows the root to a person before anything is signed or changed. It throws to refuse. */
  readonly confirm: (root: Root) => Promise<void>;
}

/**
 * @throws `configuration` if the request is for other keys; `not-signed` if the operator did not sign it;
 *   `not-allowed` for a takeover that is not due
 */
export async function joinDeployment(
  file: string,
  request: Request,
  options: JoinOptions,
): Promise<'joined' | 'standing-by'> {
  const config = readConfig(file);
  const { log } = config;
  const root = parseRoot(request.root);
  const isStandby = log !== undefined && isStandingBy(log);
  if (isStandby && request.takeover === undefined) {
    await checkStandbyWitness(config, log, root, options);
    return 'standing-by';
  }
  await requireNamed(config, root);
  await options.confirm(root);
  // Take the lock, because two concurrent requests could each be signed as the next root.
  await withConfigLock(file, async () => {
    if (log === undefined) return cosignLog(file, root, request.takeover);
    if (isStandby && request.takeover) await takeOver(config, log, request, request.takeover);
    await signRoot(log, root, options);
    admitPartners(file, request);
  });
  return 'joined';
}

/** Lets one command at a time change a configuration, and the tokens and roots that it names. */
export const withConfigLock = (file: string, run: () => Promise<void>): Promise<void> =>
  withLockFile(`${file}.lock`, run);

/** Reads the configuration as written in the file, with its relative paths and without defaults. */
const readWritten = (file: string): ConfigFile => readJson(file) as ConfigFile;

async function cosignLog(file: string, root: Root, takeover: Takeover | undefined): Promise<void> {
  // Read the configuration again, because another `join` may have changed it while this one waited for
  // confirmation.
  const config = readConfig(file);
  const files = new Files(config.dataDir);
  const watch = watchOf(config, root);
  const observation = watch && (await readObservation(files, watch));
  const state = { ...config, observation, keys: await readMarkedKeys(files), nowMs: systemClock() };
  const { witnessed, watched } = followRoot(state, root, takeover);
  // Validate before saving: with a configuration that it cannot read, the cosigner would stop serving all its
  // other logs too.
  v.decodeJson(configSchema.entries.watched, watched, 'the witness in the request cannot be watched');
  save(file, { ...readWritten(file), witnessed, ...(watched.length > 0 && { watched }) });
}

/**
 * Tests a standby without taking over: the takeover root that follows this root must name this standby's keys, and
 * its root token must open.
 */
async function checkStandbyWitness(
  config: Config,
  log: LogConfig,
  root: Root,
  pinOptions: PinOptions,
): Promise<void> {
  if (standbyWitnessOf(root) === undefined)
    fail('configuration', 'the request names no standby: the operator lists this offer in "logged.standby"');
  requireStandbyFor(log, root);
  const takeover = draftTakeover(root);
  await requireNamed(config, takeover);
  await withRootKey(log, pinOptions, ({ publicKey }) => requireOwnSide(takeover, publicKey));
}

function requireStandbyFor({ standbyFor }: LogConfig, root: Root): void {
  if (witnessIdOf(root) !== standbyFor)
    fail('configuration', 'log.standbyFor: the request is about another witness');
}

/**
 * Imports the replaced witness's log and roots into the standby's folder. The standby cannot start before it
 * has also signed the next root.
 */
async function takeOver(
  { dataDir }: Config,
  log: LogConfig,
  request: Request,
  takeover: Takeover,
): Promise<void> {
  const before = rootBeforeTakeover(takeover, parseRoot(request.root));
  requireStandbyFor(log, before);
  const reports = await askCosigners(request.cosigners, before);
  requireReplaced(before, reports);
  using _lock = lockDataFolder(dataDir);
  // Another run may have finished meanwhile, and the log may have grown since.
  if (!isStandingBy(log)) return;
  await importLog(new Files(dataDir), before, takeover, reports);
  // Write the newest root first, so that after an interruption the standby still counts as not having taken over.
  for (const root of takeover.roots.map(openRoot).reverse()) saveRoot(log, root);
}

function admitPartners(file: string, request: Request): void {
  const written = readWritten(file);
  const log = written.log ?? fail('configuration', `${file} has no section "log" any more`);
  const { operator, witnesses = [] } = log;
  const named = request.cosigners.map(({ vkey, url, authority }) => {
    const authorityFile = join('authorities', `${parseVkey(vkey).keyId}.pem`);
    if (authority !== undefined) writeAtomically(join(dirname(file), authorityFile), authority);
    return { vkey, url, ...(authority !== undefined && { authorityFile }) };
  });
  const kept = witnesses.filter(({ vkey }) => !named.some((cosigner) => cosigner.vkey === vkey));
  const clients = [...new Set([...(operator.clients ?? []), request.client])];
  save(file, {
    ...written,
    log: { ...log, operator: { ...operator, clients }, witnesses: [...kept, ...named] },
  });
}

function save(file: string, config: ConfigFile): void {
  writeAtomically(file, jsonText(config), { isPublic: true });
}

async function requireNamed({ dataDir, log }: Config, root: Root): Promise<void> {
  const own = await readMarkedKeys(new Files(dataDir));
  const isOwn = ({ text }: Vkey): boolean => own.includes(text);
  if (!(log === undefined ? root.cosigners.some(isOwn) : [root.log, root.witness].every(isOwn)))
    fail(
      'configuration',
      `the request does not name this ${log ? 'witness' : 'cosigner'}: send the operator the offer of "holdfast witness init"`,
    );
}

/** Adds the signed root to the folder, from where the running witness serves it to the operator. */
async function signRoot(log: LogConfig, root: Root, pinOptions: PinOptions): Promise<void> {
  const before = newestRootOf(log);
  if (before !== undefined && equalBytes(before.signedBytes, root.signedBytes)) return;
  // Sign only the next version. Two signed roots of one version would be two chains, and clients could be
  // shown either.
  const expected = (before?.version ?? 0) + 1;
  if (root.version !== expected)
    fail(
      'configuration',
      `the request has root ${root.version}, and this witness signs only root ${expected}`,
    );
  // Limit the root's size. (Attack: the operator pads a root until no heartbeat can carry it, and so a live
  // witness looks silent.)
  if (!root.text.isWellFormed() || Buffer.byteLength(root.text) > ROOT_BYTES_MAX)
    fail('malformed', `the request's root must be at most ${ROOT_BYTES_MAX} bytes of UTF-8`);
  const text = await withRootKey(log, pinOptions, ({ publicKey, sign }) => {
    requireOwnSide(root, publicKey);
    return signAsWitness(root, sign);
  });
  const signed = openRoot(text);
  if (before !== undefined) verifyNextRoot(before, signed);
  saveRoot(log, signed);
}

/**
 * Requires that this key is the root's only witness key. (Attack: the operator lists a key of its own on the
 * witness's side, and signs later roots alone.)
 */
function requireOwnSide(root: Root, publicKey: Uint8Array): void {
  if (!hasWitness(root, tufKeyId(publicKey)))
    fail('configuration', "the witness's side of this root is not exactly the key in log.rootToken");
}

function saveRoot({ rootsDir }: LogConfig, { version, text }: Root): void {
  writeAtomically(join(rootsDir, `${version}.root.json`), text, { isPublic: true });
}
