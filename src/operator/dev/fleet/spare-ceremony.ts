/**
 * Holds the ceremony that makes a spare in a development fleet, and moves a spare into its node's folder.
 *   node-1.succession.json
 *   node-1/           the active token
 *   node-1-spare-2/   transcript.jsonl, and until it takes over: softhsm2.conf  tokens/  pin  so-pin
 * The succession file records how many spares a node has had. It is written last, so that an interrupted command
 * continues.
 */

import { existsSync, renameSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { jsonText, systemClock } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import { successionFileName } from '#protocol/spares';
import type { RecordedFacts } from '../../ceremony/plan.ts';
import type { DevelopmentNode, DevelopmentParameters } from '../../ceremony/plans/development-parameters.ts';
import { publicHostOf } from '../../ceremony/plans/development-parameters.ts';
import {
  type DevelopmentSpareParameters,
  developmentSpare,
  tokenName,
} from '../../ceremony/plans/development-spare.ts';
import { executePlan, type Progress } from '../../ceremony/run/execute.ts';
import { Folder } from '../../ceremony/run/folder.ts';
import { FLEET_FILES } from '../../ceremony/steps/development-files.ts';
import { successionIn } from '../../ceremony/steps/existing-fleet.ts';
import { publicKeyOf } from '../../ceremony/steps/node-token.ts';
import { Transcript } from '../../ceremony/transcript/transcript.ts';
import { makeTlsCertificates } from '../../local/certificates.ts';
import { developmentModule } from '../../local/modules.ts';
import { DevelopmentWorkspace } from '../../local/workspace.ts';

export class Site {
  readonly #fleet: Folder;
  readonly #params: DevelopmentParameters;
  readonly #node: DevelopmentNode;
  readonly #entry: string;
  readonly #succession: string | undefined;
  /** How many spares the node had before this ceremony. */
  readonly spares: number;
  /** The folder of the ceremony, and of the spare that it makes. */
  readonly folder: string;

  constructor(folder: string, params: DevelopmentParameters, node: DevelopmentNode) {
    this.#fleet = new Folder(folder);
    this.#params = params;
    this.#node = node;
    const entry = parseEntry(this.#fleet.read(FLEET_FILES.entry) ?? '');
    this.#entry = entry.line;
    this.#succession = this.#fleet.read(successionFileName(node.name));
    this.spares =
      this.#succession === undefined ? 0 : successionIn(entry, this.#succession).succession.steps.length;
    this.folder = this.#fleet.path(tokenName(node.name, this.spares + 1));
  }

  /**
   * Holds or finishes the ceremony that makes a spare. If the node already has a spare, that one takes over.
   */
  async holdCeremony(destroysOld: boolean, report: (progress: Progress) => void): Promise<void> {
    const { name, module } = this.#node;
    const parameters: DevelopmentSpareParameters = {
      ...{ entry: this.#entry, node: name, destroysOld, pages: this.#params.pages },
      ...(this.#succession !== undefined && { succession: this.#succession }),
      ...(module !== undefined && { module }),
    };
    const active = tokenName(name, Math.max(0, this.spares - 1));
    using tokens = new DevelopmentWorkspace(this.#fleet.folder);
    const folders = [name, ...[0, 1].map((i) => tokenName(name, this.spares + i))];
    tokens.useModulesOf(folders.map((folder) => ({ ...this.#node, name: folder })));
    const workspace = Object.assign(new Folder(this.folder), {
      initialise: (token: string) => tokens.initialise(token),
      token: (token: string) => (token === active ? tokens.token(name, token) : tokens.token(token)),
    });
    const transcript = new Transcript(workspace.path(FLEET_FILES.transcript), systemClock);
    const options = { sequential: true, report: (step: Progress) => step.status !== 'begun' && report(step) };
    const recorded = await executePlan(developmentSpare(parameters), workspace, transcript, options);
    // Close the tokens now, because their files move next.
    tokens.close();
    if (this.spares > 0) await this.#installSuccessor(recorded);
    const file = successionFileName(name);
    this.#fleet.write([file], workspace.read(file) ?? '');
  }

  /**
   * Removes the node's token and all its stored data, unless the successor's token was moved into its folder
   * already.
   */
  erase(): void {
    const { name } = this.#node;
    if (!existsSync(this.#fleet.path(tokenName(name, this.spares), 'tokens'))) return;
    const { dataDir, countersDir, core } = this.#config();
    for (const folder of ['tokens', dataDir, countersDir, core?.dataDir])
      if (folder !== undefined)
        rmSync(resolve(this.#fleet.path(name), folder), { recursive: true, force: true });
  }

  #config(): { dataDir: string; countersDir?: string; core?: { dataDir: string }; token: object } {
    return JSON.parse(this.#fleet.read(this.#node.name, FLEET_FILES.node) ?? '');
  }

  async #installSuccessor(recorded: RecordedFacts): Promise<void> {
    const fleet = this.#fleet;
    const { name, module } = this.#node;
    const successor = tokenName(name, this.spares);
    this.erase();
    for (const file of ['pin', 'so-pin', 'tokens'])
      if (existsSync(fleet.path(successor, file)))
        renameSync(fleet.path(successor, file), fleet.path(name, file));
    const config = this.#config();
    const { module: _, ...location } = developmentModule(module).location(fleet.path(name), successor);
    const token = { ...config.token, ...location };
    fleet.write([name, FLEET_FILES.node], jsonText({ ...config, token }));
    // Make a new CA for the successor's certificate, because the first CA's key was discarded. Add the new CA to
    // the clients' CA file.
    const { authority, servers } = await makeTlsCertificates(
      [{ name, tlsKey: publicKeyOf(recorded, successor, 'tls') }],
      Date.parse(this.#params.validFrom),
      Date.parse(this.#params.validUntil),
      publicHostOf(this.#params),
    );
    fleet.write([FLEET_FILES.authority], `${fleet.read(FLEET_FILES.authority)}${authority}`);
    fleet.write([name, 'tls.pem'], servers.get(name) ?? '');
  }
}
