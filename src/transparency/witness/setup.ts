/**
 * Sets up a witness before its first start. It makes an empty record in the folder, then the keys, and then a
 * mark in the folder that names the keys. If it was interrupted, run it again. `holdfast witness setup` calls
 * it.
 *
 * If a witness lost its folder and began with the empty tree, it would sign a second tree of every size. So a
 * start never creates a folder, and setup refuses a new one if the keys exist already. Restore the lost
 * folder, or set up a new witness.
 *
 * To replace keys, put other labels into the configuration and run setup again. The folder then belongs to
 * the old and the new keys, and the witness uses the old ones until the roots name the new ones
 * (docs/operate/witness.md, "Replacing keys").
 *
 *   begun       marks that this folder records what was cosigned
 *   mark.json   {"type": "holdfast/witness/v2", "keys": [vkey, ...]}: every key that this folder was set up for
 */

import type { PinOptions } from '#hsm/config';
import { withPin } from '#hsm/token';
import { alarm, fail } from '#protocol/base';
import * as v from '#protocol/schema';
import type { Config } from './config.ts';
import { EMPTY_TREE } from './cosigner/add-checkpoint.ts';
import { Files } from './files.ts';
import { withToken } from './keys/provision.ts';
import { makeTlsKey } from './keys/tls.ts';
import { logKey, makeKeys, mlDsaSecret, type WitnessKeys, witnessKey } from './keys/token.ts';
import { readHead, writeHead } from './log/head.ts';

const BEGUN = 'begun';
const MARK = 'mark.json';
const vkeys = v.array(v.string());
const mark = v.union([
  v.strictObject({ type: v.literal('holdfast/witness/v2'), keys: vkeys }),
  v.pipe(
    v.strictObject({
      type: v.literal('holdfast/witness/v1'),
      witness: v.string(),
      log: v.optional(v.string()),
    }),
    v.transform(({ witness, log }) => ({ keys: [witness, ...(log === undefined ? [] : [log])] })),
  ),
]);

const textsOf = ({ witness, log, mlDsa }: WitnessKeys): string[] =>
  [witness, log, mlDsa].flatMap((vkey) => vkey?.text ?? []);

/** Returns all keys that the folder was set up for. @throws `alarm` if the mark is damaged */
export async function readMarkedKeys(files: Files): Promise<readonly string[]> {
  const bytes = await files.read(MARK);
  if (bytes === undefined) return [];
  try {
    return v.parse(mark, JSON.parse(bytes.toString('utf8'))).keys;
  } catch {
    return alarm(`${MARK} in ${files.folder} is damaged`);
  }
}

async function addToMark(files: Files, keys: WitnessKeys): Promise<void> {
  const all = new Set([...(await readMarkedKeys(files)), ...textsOf(keys)]);
  await files.write(
    MARK,
    `${JSON.stringify({ type: 'holdfast/witness/v2', keys: [...all] } satisfies v.Input<typeof mark>)}\n`,
  );
}

export interface SetupResult extends WitnessKeys {
  /** The key for the TLS certificate of both listeners: 33 bytes, P-256. */
  readonly tls: Uint8Array;
}

/** @throws `configuration`; `alarm` if the token has a witness's keys whose record is missing here */
export async function setUpWitness(config: Config, pinOptions: PinOptions): Promise<SetupResult> {
  const files = new Files(config.dataDir);
  const keys = await withToken(await withPin(config.token, pinOptions), async (token) => {
    if ((await files.read(BEGUN)) === undefined) {
      for (const spec of [witnessKey(config), mlDsaSecret(config)])
        if (spec && (await token.readKey(spec))) failLostRecord('witness', files);
      await files.write(BEGUN, '');
    }
    if (config.log !== undefined && (await readHead(files)) === undefined) {
      if (await token.readKey(logKey(config))) failLostRecord('log', files);
      await writeHead(files, EMPTY_TREE);
    }
    return makeKeys(token, config);
  });
  await addToMark(files, keys);
  return { ...keys, tls: await makeTlsKey(config, pinOptions) };
}

function failLostRecord(what: string, { folder }: Files): never {
  return alarm(
    `the token has the key of the ${what} already, and its record is not in ${folder}: restore it, or take a new token`,
  );
}

/** @throws `configuration` unless this folder was set up for exactly these keys */
export async function requireSetUp(files: Files, keys: WitnessKeys): Promise<void> {
  const known = await readMarkedKeys(files);
  if (known.length === 0 || (await files.read(BEGUN)) === undefined)
    return fail(
      'configuration',
      `dataDir: ${files.folder} was not set up: run "holdfast witness setup --config witness.json" once, or restore it`,
    );
  if (!textsOf(keys).every((text) => known.includes(text)))
    fail('configuration', `dataDir: ${files.folder} belongs to other keys or names: ${MARK} says which`);
}
