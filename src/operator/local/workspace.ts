/**
 * The folder of a development fleet, with one sub-folder and one software token for each node.
 *
 *   fleet-entry.json  ca.pem  profile.json  transcript.jsonl
 *   accounts/         accounts.json  data/  trace.log
 *   node-1/           node.json  tls.pem  softhsm2.conf  tokens/  pin  so-pin  data/  trace.log
 *
 * Folders have mode 0700 and files 0600. The folder contains everything, also the PINs, so whoever can read
 * it has the fleet.
 */
import { existsSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { RemoteToken } from '#hsm/provisioning';
import { fail, type Random, systemRandom, toBase64url } from '#protocol/base';
import type { DevelopmentNode, DevelopmentParameters } from '../ceremony/plans/development-parameters.ts';
import { publicHostOf } from '../ceremony/plans/development-parameters.ts';
import { type ActionListener, Folder } from '../ceremony/run/folder.ts';
import type { TokenWorkspace } from '../ceremony/steps/create-key.ts';
import type { DevelopmentFolder } from '../ceremony/steps/development-files.ts';
import { makeTlsCertificates, type TlsServer } from './certificates.ts';
import { configurationsOf } from './configs.ts';
import { type DevelopmentModule, developmentModule } from './modules.ts';

/**
 * Every development token counts as simulated, whatever its module reports, because its PIN is in the folder.
 */
const SIMULATED = { class: 'host', simulated: true } as const;
/** Prefix of folders with unfinished tokens. */
const STAGING_PREFIX = 'making-';

export class DevelopmentWorkspace extends Folder implements DevelopmentFolder, TokenWorkspace {
  readonly #random: Random;
  readonly #tokens = new Map<string, RemoteToken>();
  #nodes: readonly Pick<DevelopmentNode, 'name' | 'module'>[] = [];

  /** @param folder an absolute path */
  constructor(folder: string, random: Random = systemRandom, onAction?: ActionListener) {
    super(folder, onAction);
    this.#random = random;
  }

  /** Gives these nodes the modules that they name. All other tokens are SoftHSMs. */
  useModulesOf(nodes: readonly Pick<DevelopmentNode, 'name' | 'module'>[]): void {
    this.#nodes = nodes;
  }

  #moduleOf(node: string): DevelopmentModule {
    return developmentModule(this.#nodes.find(({ name }) => name === node)?.module);
  }

  /**
   * Makes the token in a temporary folder and then moves it. So an interruption never leaves a token that
   * refuses its PIN.
   */
  async initialise(node: string): Promise<void> {
    const module = this.#moduleOf(node);
    for (const name of ['so-pin', 'pin']) {
      if (!existsSync(this.path(node, name)))
        this.write([node, name], `${toBase64url(this.#random(module.pinBytes))}\n`);
    }
    for (const name of readdirSync(this.path(node))) {
      if (name.startsWith(STAGING_PREFIX)) rmSync(this.path(node, name), { recursive: true, force: true });
    }
    const staging = mkdtempSync(this.path(node, STAGING_PREFIX));
    try {
      await module.initialise(this, node, staging);
    } catch (error) {
      const { stderr, message } = error as Error & { stderr?: string };
      fail('configuration', `the token is not initialised: ${stderr?.trim() || message}`, { node }, error);
    }
    renameSync(join(staging, 'tokens'), this.path(node, 'tokens'));
    rmSync(staging, { recursive: true });
  }

  /**
   * Opens a node's token, or returns undefined if it does not exist yet.
   * @param label the token's label, if it differs from the node's name, as for a spare that was moved here
   */
  token(node: string, label = node): RemoteToken | undefined {
    if (!existsSync(this.path(node, 'tokens'))) return undefined;
    const module = this.#moduleOf(node);
    const folder = this.path(node);
    const options = {
      environment: module.environment(folder),
      launcher: module.launcher(folder),
      pin: async () => ({ file: this.path(node, 'pin') }),
      onCall: this.onAction,
    };
    const found =
      this.#tokens.get(node) ??
      new RemoteToken({ ...module.location(folder, label), claims: SIMULATED }, options);
    this.#tokens.set(node, found);
    return found;
  }

  configurations(params: DevelopmentParameters): ReadonlyMap<string, unknown> {
    return configurationsOf(params, this);
  }

  async certify(
    { validFrom, validUntil, nodes }: DevelopmentParameters,
    servers: readonly TlsServer[],
    authorityFile: string,
  ): Promise<void> {
    const made = await makeTlsCertificates(
      servers,
      Date.parse(validFrom),
      Date.parse(validUntil),
      publicHostOf({ nodes }),
    );
    for (const [name, certificate] of made.servers) this.write([name, 'tls.pem'], certificate);
    this.write([authorityFile], made.authority);
  }

  close(): void {
    for (const token of this.#tokens.values()) token.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
