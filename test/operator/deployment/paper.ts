/** Provides a deployment after a real first ceremony, for tests. Its release is a stand-in, and no node runs. */
import { createHash } from 'node:crypto';
import {
  cpSync,
  createWriteStream,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { collect, packRelease } from '../../../src/node/release/archive.ts';
import { makeAuthority } from '../../../src/operator/authority.ts';
import { generateFiles } from '../../../src/operator/cli/deploy/generate.ts';
import { hold, load } from '../../../src/operator/cli/deploy/steps.ts';
import { firstParameters } from '../../../src/operator/deployment/ceremonies/first-ceremony.ts';
import { custodyParameters } from '../../../src/operator/deployment/ceremonies/later-ceremonies.ts';
import { validFor } from '../../../src/operator/deployment/certificates/certificates.ts';
import { merged } from '../../../src/operator/deployment/hosts/configs.ts';
import { printedBy } from '../../cli/printed.ts';
import { FACTS, layOut } from '../../node/release/small.ts';
import { ScriptedPrompter } from '../ceremony/prompter.ts';
import { example, save } from './example.ts';

export class PaperDeployment {
  readonly root = mkdtempSync(join(tmpdir(), 'holdfast-paper-'));
  readonly prompter = new ScriptedPrompter();
  /** The deployment's folder. */
  folder = join(this.root, 'vault');
  readonly #first = {
    ...example((name) => this.prompter.keyOf(name)),
    tls: { caFile: 'ca.pem', caKeyFile: 'ca-key.pem' },
    snapshots: { secrets: 'shared' },
  };
  /** What the first ceremony has printed. */
  firstScreen = '';

  /**
   * Creates the deployment, in which only node-1 has a spare.
   * @param runtime a script that replaces the release's Node.js
   * @param rewrite changes the text of the deployment file for the ceremony
   */
  static async create(runtime?: string, rewrite = (text: string) => text): Promise<PaperDeployment> {
    const made = new PaperDeployment();
    mkdirSync(made.folder);
    for (const site of made.#first.sites.slice(1)) site.spare = undefined;
    for (const name of ['ca', 'other-ca']) {
      const { certificate, key } = await makeAuthority(name, validFor(3650));
      writeFileSync(made.at(`${name}.pem`), certificate);
      writeFileSync(made.at(`${name}-key.pem`), key.export({ type: 'pkcs8', format: 'pem' }));
    }
    const release = layOut(made.root);
    if (runtime !== undefined) writeFileSync(join(release, FACTS.runtime.file), runtime);
    // The installers link the command, and check that link.
    mkdirSync(join(release, 'bin'));
    writeFileSync(join(release, 'bin/holdfast'), '#!/bin/sh\n', { mode: 0o755 });
    await pipeline(
      packRelease(release, collect(release, { ...FACTS, version: '1.0.0' })),
      createWriteStream(made.at('release.tar')),
    );
    const text = rewrite(readFileSync(made.edit(), 'utf8'));
    const context = await load({ file: save(made.folder, text) });
    const parameters = firstParameters(context.deployment, context.release, Date.now());
    made.firstScreen = await printedBy(() =>
      hold(context, 'deployment', parameters, { prompter: made.prompter }),
    );
    cpSync(made.folder, join(made.root, 'first'), { recursive: true });
    return made;
  }

  get file(): string {
    return this.at('holdfast.yaml');
  }

  at(path: string): string {
    return join(this.folder, path);
  }

  read(path: string): string {
    return readFileSync(this.at(path), 'utf8');
  }

  /** Resets the deployment to the state after its first ceremony, in a folder with this name. */
  startOver(name = 'vault'): void {
    rmSync(this.folder, { recursive: true, force: true });
    this.folder = join(this.root, name);
    cpSync(join(this.root, 'first'), this.folder, { recursive: true });
  }

  /** Saves the original deployment file with these changes, and returns its path. `null` removes a key. */
  edit(...changes: readonly object[]): string {
    return save(this.folder, changes.reduce<unknown>(merged, this.#first) as object);
  }

  /** Runs `holdfast deploy generate`, and returns its output. */
  generate(options: Omit<Parameters<typeof generateFiles>[0], 'file'> = {}): Promise<string> {
    return printedBy(() => generateFiles({ file: this.file, ...options }));
  }

  /** Runs `holdfast deploy custody node-1`, and returns its output. */
  async changeCustody(): Promise<string> {
    const softhsm = new Map([['node-1', this.at('ceremonies/1-deployment/node-1')]]);
    const context = await load({ file: this.file, softhsm });
    return printedBy(() =>
      hold(context, 'change-custody', custodyParameters(context, 'node-1'), { prompter: this.prompter }),
    );
  }

  /** Returns the digests of the files that match a pattern, by their paths. */
  contents(pattern = '**'): Record<string, string> {
    const paths = globSync(pattern, { cwd: this.folder }).filter((path) => statSync(this.at(path)).isFile());
    return Object.fromEntries(
      paths.map((path) => [
        path,
        createHash('sha256')
          .update(readFileSync(this.at(path)))
          .digest('hex'),
      ]),
    );
  }

  remove(): void {
    rmSync(this.root, { recursive: true, force: true });
  }
}
