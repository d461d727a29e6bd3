/**
 * Creates a development fleet. Its ceremony makes the nodes. If its keys are published in a log ("over the air"),
 * this file adds the operator's folder, a witness with its log, a cosigner, and the root that clients pin. In
 * production these are three organisations, each with its own ceremony. Here one program plays all three, but each
 * has its own token and process, so that every check of production runs.
 *   root.json  roots/1.root.json  witness-ca.pem
 *   operator/       operator.json  softhsm2.conf  tokens/  tls.pem  tls-key.pem  state/
 *   witness/        witness.json   softhsm2.conf  tokens/  tls.pem  tls-key.pem  data/  trace.log
 *   third-party/    witness.json   softhsm2.conf  tokens/  tls.pem  tls-key.pem  data/  trace.log
 * After an interruption it makes only what is missing. It writes the operator's configuration last.
 */

import type { RemoteToken } from '#hsm/provisioning';
import { fail, fromBase64url, jsonText } from '#protocol/base';
import { parseVkey, type Vkey } from '#protocol/notes';
import * as v from '#protocol/schema';
import { makeKeyFile } from '#transparency/witness';
import type { DevelopmentParameters } from '../../ceremony/plans/development-parameters.ts';
import type { Progress } from '../../ceremony/run/execute.ts';
import { FLEET_FILES } from '../../ceremony/steps/development-files.ts';
import { TRANSPARENCY_FILES } from '../../local/layout.ts';
import { type DevelopmentCeremonyOptions, type Mode, runDevelopmentCeremony } from '../../local/run.ts';
import type { DevelopmentWorkspace } from '../../local/workspace.ts';
import { runHoldfast } from './publish.ts';
import { signRoot, type WitnessVkeys } from './root.ts';
import { operatorConfig, TLS_KEY, witnessConfigs } from './transparency-configs.ts';

/** Creates the fleet unless the folder has one. The parameters are those of `runDevelopmentCeremony`. */
export function createFleet(
  folder: string,
  size: number | undefined,
  report: (progress: Progress) => void,
  mode?: Mode,
  firstPort?: number,
  modules?: readonly string[],
  { hosts, address }: Pick<DevelopmentCeremonyOptions, 'hosts' | 'address'> = {},
): Promise<void> {
  return runDevelopmentCeremony(folder, {
    size,
    report,
    mode,
    firstPort,
    modules,
    hosts,
    address,
    finish: setUpTransparency,
  });
}

/**
 * Sets up the operator, the witness and the cosigner, if the fleet has a log and they are not set up yet.
 * @throws errors of the tokens, and of a witness's setup
 */
async function setUpTransparency(
  workspace: DevelopmentWorkspace,
  params: DevelopmentParameters,
): Promise<void> {
  const ports = params.overTheAir;
  if (
    ports === undefined ||
    workspace.read(TRANSPARENCY_FILES.operator, TRANSPARENCY_FILES.operatorConfig) !== undefined
  )
    return;
  const [operator, witness] = await Promise.all(
    [TRANSPARENCY_FILES.operator, TRANSPARENCY_FILES.witness, TRANSPARENCY_FILES.cosigner].map((name) =>
      ensureToken(workspace, name),
    ),
  );
  if (operator === undefined || witness === undefined) return fail('alarm', 'a side has no token');
  const operatorTls = makeKeyFile(workspace.path(TRANSPARENCY_FILES.operator, TLS_KEY));
  const write = (others: Partial<Pick<WitnessVkeys, 'log' | 'cosigner'>>) => {
    const configs = witnessConfigs(ports, operatorTls, others);
    workspace.write([TRANSPARENCY_FILES.witness, TRANSPARENCY_FILES.config], jsonText(configs.witness));
    workspace.write([TRANSPARENCY_FILES.cosigner, TRANSPARENCY_FILES.config], jsonText(configs.cosigner));
  };
  // The witness and the cosigner each name the other's key in their configuration, and each setup makes
  // its own key. So write the configurations without these keys, run both setups, and write them again with
  // the keys.
  write({});
  const [kept, other] = await Promise.all([
    runWitnessSetup(workspace, TRANSPARENCY_FILES.witness),
    runWitnessSetup(workspace, TRANSPARENCY_FILES.cosigner),
  ]);
  const vkeys = {
    log: kept.log ?? fail('alarm', 'the witness was set up without its log'),
    witness: kept.witness,
    cosigner: other.witness,
  };
  write(vkeys);
  const servers = [
    { name: TRANSPARENCY_FILES.operator, tlsKey: operatorTls },
    { name: TRANSPARENCY_FILES.witness, tlsKey: kept.tlsKey },
    { name: TRANSPARENCY_FILES.cosigner, tlsKey: other.tlsKey },
  ];
  if (workspace.read(TRANSPARENCY_FILES.authority) === undefined)
    await workspace.certify(params, servers, TRANSPARENCY_FILES.authority);
  const root = await signRoot(params, operator, witness, vkeys);
  workspace.write(['roots', '1.root.json'], root);
  workspace.write([FLEET_FILES.root], root);
  workspace.write(
    [TRANSPARENCY_FILES.operator, TRANSPARENCY_FILES.operatorConfig],
    jsonText(operatorConfig(ports, params.nodes[0]?.host?.image)),
  );
}

async function ensureToken(workspace: DevelopmentWorkspace, name: string): Promise<RemoteToken> {
  if (workspace.token(name) === undefined) await workspace.initialise(name);
  return workspace.token(name) ?? fail('alarm', 'a token that was initialised is not there', { name });
}

const setupOutput = v.looseObject({ witness: v.string(), log: v.optional(v.string()), tlsKey: v.string() });

interface WitnessSetup {
  readonly witness: Vkey;
  readonly log?: Vkey;
  readonly tlsKey: Uint8Array;
}

async function runWitnessSetup(workspace: DevelopmentWorkspace, name: string): Promise<WitnessSetup> {
  const config = workspace.path(name, TRANSPARENCY_FILES.config);
  const stdout = await runHoldfast(['witness', 'setup', '--config', config, '--json'], workspace.path(name));
  const { witness, log, tlsKey } = v.parse(setupOutput, JSON.parse(stdout));
  return {
    witness: parseVkey(witness),
    ...(log !== undefined && { log: parseVkey(log) }),
    tlsKey: fromBase64url(tlsKey),
  };
}
