/**
 * Takes an operator's request: `holdfast witness join`. The witness signs the root in it, and admits the
 * operator. A third party begins to cosign the log. Both do it again for each later root.
 */
import { existsSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { PinOptions } from '#hsm/config';
import { newestOf, type Request, readRoots } from '#platform/deployment';
import { Files, readJson, writeAtomically } from '#platform/system';
import { equalBytes, fail, jsonText } from '#protocol/base';
import { serialiseRoot } from '#protocol/publishing';
import {
  openRoot,
  parseRoot,
  parseVkey,
  type Root,
  tufKeyId,
  type Vkey,
  verifyNextRoot,
} from '#protocol/trust';
import { type Config, type ConfigFile, type LogConfig, readConfig } from './config.ts';
import { withRootKey } from './keys/root.ts';
import { readMarkedKeys } from './setup.ts';

export interface JoinOptions extends PinOptions {
  /** Shows the root to a person before anything is signed or changed. It throws to refuse. */
  readonly confirm: (root: Root) => Promise<void>;
}

/** @throws `configuration` if the request is for other keys; `not-signed` if the operator did not sign it */
export async function joinDeployment(file: string, request: Request, options: JoinOptions): Promise<void> {
  const config = readConfig(file);
  const root = parseRoot(request.root);
  await requireNamed(config, root);
  await options.confirm(root);
  // The file as it is written, with its relative paths and without defaults.
  const written = readJson(file) as ConfigFile;
  if (config.log === undefined || written.log === undefined) {
    const others = (written.witnessed ?? []).filter(({ vkey }) => vkey !== root.log.text);
    return save(file, { ...written, witnessed: [...others, { vkey: root.log.text }] });
  }
  await signRoot(config.log, root, options);
  const { operator, witnesses = [] } = written.log;
  const named = request.thirdParties.map(({ vkey, url, authority }) => {
    const authorityFile = join('authorities', `${parseVkey(vkey).keyId}.pem`);
    if (authority !== undefined) writeAtomically(join(dirname(file), authorityFile), authority);
    return { vkey, url, ...(authority !== undefined && { authorityFile }) };
  });
  const kept = witnesses.filter(({ vkey }) => !named.some((one) => one.vkey === vkey));
  const clients = [...new Set([...(operator.clients ?? []), request.client])];
  save(file, {
    ...written,
    log: { ...written.log, operator: { ...operator, clients }, witnesses: [...kept, ...named] },
  });
}

function save(file: string, config: ConfigFile): void {
  writeAtomically(file, jsonText(config), { isPublic: true });
}

async function requireNamed({ dataDir, log }: Config, root: Root): Promise<void> {
  const own = await readMarkedKeys(new Files(dataDir));
  const isOwn = ({ text }: Vkey): boolean => own.includes(text);
  if (!(log === undefined ? root.thirdParties.some(isOwn) : [root.log, root.witness].every(isOwn)))
    fail(
      'configuration',
      `the request does not name this ${log ? 'witness' : 'third party'}: send the operator the offer of "holdfast witness init"`,
    );
}

/** Adds the signed root to the folder, from where the running witness serves it to the operator. */
async function signRoot(log: LogConfig, root: Root, pinOptions: PinOptions): Promise<void> {
  const hasRoots = existsSync(log.rootsDir) && readdirSync(log.rootsDir).length > 0;
  const before = hasRoots ? newestOf(readRoots(log.rootsDir, 'log.rootsDir')) : undefined;
  if (before !== undefined && equalBytes(before.signedBytes, root.signedBytes)) return;
  // Two signed roots of one version would be two chains, and clients could be shown either.
  const expected = (before?.version ?? 0) + 1;
  if (root.version !== expected)
    fail(
      'configuration',
      `the request has root ${root.version}, and this witness signs only root ${expected}`,
    );
  const text = await withRootKey(log, pinOptions, async ({ publicKey, sign }) => {
    const keyId = tufKeyId(publicKey);
    // Attack: the operator lists a key of its own on the witness's side, and signs later roots alone.
    if (root.sides.witness.join() !== keyId)
      fail('configuration', "the witness's side of this root is not exactly the key in log.rootToken");
    return serialiseRoot(root.signedBytes, [
      ...root.signatures,
      { keyId, signature: await sign(root.signedBytes) },
    ]);
  });
  const signed = openRoot(text);
  if (before !== undefined) verifyNextRoot(before, signed);
  writeAtomically(join(log.rootsDir, `${root.version}.root.json`), text, { isPublic: true });
}
