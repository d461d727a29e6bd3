/** A log in this process, in a folder, with keys in software. Tests can stop it at any step, or damage it. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { verifyP256 } from '../../../src/protocol/registration/unlock.ts';
import { openRoot } from '../../../src/protocol/trust/root-chain.ts';
import { EMPTY_TREE } from '../../../src/transparency/witness/cosigner/add-checkpoint.ts';
import { Cosigner } from '../../../src/transparency/witness/cosigner/cosigner.ts';
import { Files } from '../../../src/transparency/witness/files.ts';
import { RemoteCosigners } from '../../../src/transparency/witness/log/cosigners.ts';
import { writeHead } from '../../../src/transparency/witness/log/head.ts';
import { TransparencyLog } from '../../../src/transparency/witness/log/log.ts';
import { goodFleet, NOW_MS, type World } from '../../protocol/trust/world.ts';

/** Everything that a key of this witness ever signed, one JSON string on each line. */
export const SIGNED = 'signed.jsonl';

/**
 * Forgets everything, because here the files alone must be enough. The rollback guard has a test of its own,
 * on SoftHSM.
 */
const forgetful = { latest: async () => undefined, record: async () => undefined };
const silent = { info: () => undefined, warn: () => undefined, error: () => undefined };

export function beginSoftwareLog(folder: string): Promise<void> {
  return writeHead(new Files(folder), EMPTY_TREE);
}

/** @param step called before every change to the disk and every signature */
export function openSoftwareLog(
  world: World,
  folder: string,
  step: (what: string) => void = () => undefined,
  cosigners = new RemoteCosigners([], 1000, silent),
): Promise<TransparencyLog> {
  const files = new Files(folder, step);
  const signing = (key: World['log']) => async (bytes: Uint8Array) => {
    step(`sign as ${key.vkey.name}`);
    appendFileSync(join(folder, SIGNED), `${JSON.stringify(Buffer.from(bytes).toString('utf8'))}\n`);
    return key.sign(bytes);
  };
  const { log, witness } = world;
  const logs = [{ origin: log.vkey.name, vkeys: [log.vkey] }];
  const clock = () => NOW_MS;
  return TransparencyLog.open({
    vkey: log.vkey,
    sign: signing(log),
    roots: {
      newest: openRoot(world.roots[0]!),
      logKeys: [log.vkey],
      replaced: [],
      text: () => undefined,
      follow: () => undefined,
    },
    cosigner: new Cosigner({
      vkey: witness.vkey,
      sign: signing(witness),
      logs,
      files,
      rollbackGuard: forgetful,
      clock,
      onInconsistent: () => undefined,
    }),
    cosigners,
    files,
    clock,
    verify: verifyP256,
    measurements: undefined,
    attestationRoots: new Map(),
    evidence: { bytesMax: 1000, internal: true, limitMs: 1000 },
    onFailure: () => undefined,
  });
}

/** The next entry, of a fleet that names no evidence. */
export function bareEntry(world: World, overrides: Parameters<World['entry']>[0] = {}) {
  const fleet = goodFleet();
  const nodes = fleet.nodes.map((node) => ({ ...node, token: { ...node.token, simulated: true } }));
  return world.sign(world.entry({ fleets: [{ ...fleet, nodes, evidence: [] }], ...overrides }));
}
