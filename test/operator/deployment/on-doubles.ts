/** Runs a first ceremony with some tokens on the HSM test doubles of test/hsm, and the others on SoftHSM. */
import { execFileSync } from 'node:child_process';
import {
  createWriteStream,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { onTestFinished } from 'vitest';
import { collect, packRelease } from '../../../src/node/release/archive.ts';
import { kindOf } from '../../../src/operator/ceremony/plans/kinds.ts';
import { describeFinding } from '../../../src/operator/ceremony/run/findings.ts';
import { requireTokens } from '../../../src/operator/ceremony/run/preflight.ts';
import { verifyTranscript } from '../../../src/operator/ceremony/transcript/verify.ts';
import { load, perform, writeFiles } from '../../../src/operator/cli/deploy/steps.ts';
import { firstParameters } from '../../../src/operator/deployment/ceremonies/first-ceremony.ts';
import { HoldfastError } from '../../../src/protocol/base/errors.ts';
import { type HSMS, makeHsm, type Rules } from '../../hsm/pkcs11/faults/hsm.ts';
import { FACTS, layOut } from '../../node/release/small.ts';
import { ScriptedPrompter } from '../ceremony/prompter.ts';
import { example, save } from './example.ts';

export const FIRST_PIN = 'first-pin';
export const TRANSCRIPT = 'ceremonies/1-deployment/transcript.jsonl';

export class OnDoubles {
  readonly folder = mkdtempSync(join(tmpdir(), 'holdfast-doubles-'));
  readonly prompter = new ScriptedPrompter();
  readonly file = { ...example((name) => this.prompter.keyOf(name)), modules: {} };

  /** Creates a deployment that is removed when the running test ends. */
  static async create() {
    const made = new OnDoubles();
    onTestFinished(() => rmSync(made.folder, { recursive: true }));
    made.prompter.excused = { by: { role: 'observer', name: 'Bea' }, text: 'as the vendor documents' };
    for (const site of made.file.sites) site.spare = undefined;
    const root = layOut(made.folder);
    const archive = packRelease(root, collect(root, { ...FACTS, version: '1.0.0' }));
    await pipeline(archive, createWriteStream(made.at('release.tar')));
    writeFileSync(made.at('audit.log'), '');
    return made;
  }

  at(path: string) {
    return join(this.folder, path);
  }

  read(path: string) {
    return readFileSync(this.at(path), 'utf8');
  }

  /** Adds a module to the deployment file. A second call changes the HSM's rules, and keeps its tokens. */
  addHsm(module: string, kind: keyof typeof HSMS, rules: Rules = {}) {
    mkdirSync(this.at(`${module}/tokens`), { recursive: true });
    writeFileSync(this.at(`${module}/conf`), `directories.tokendir = ${this.at(`${module}/tokens`)}\n`);
    const environment = { SOFTHSM2_CONF: this.at(`${module}/conf`), HSM_AUDIT_LOG: this.at('audit.log') };
    this.file.modules[module] = { path: makeHsm(this.at(module), kind, rules), environment };
    return this.file.modules[module];
  }

  /** Initialises a token as a vendor's tool would, and returns its settings for the deployment file. */
  addToken(module: string, label: string) {
    const pins = ['--pin', FIRST_PIN, '--so-pin', 'officer-pin'];
    this.tool(module, 'softhsm2-util', '--init-token', '--free', '--label', label, ...pins);
    const pinFile = `${module}/${label}.pin`;
    writeFileSync(this.at(pinFile), `${FIRST_PIN}\n`, { mode: 0o600 });
    return { module, adopt: { pinFile } };
  }

  tool(module: string, program: string, ...args: string[]) {
    const env = { ...process.env, SOFTHSM2_CONF: this.at(`${module}/conf`) };
    return execFileSync(program, args, { env, encoding: 'utf8', stdio: 'pipe' });
  }

  /** Lists the object files in all tokens of all doubles. */
  objects() {
    return globSync('*/tokens/*/*-*.object', { cwd: this.folder });
  }

  /** Returns the doubles' log of calls that involve a PIN. */
  audit() {
    return this.read('audit.log').split('\n').slice(0, -1);
  }

  async #load() {
    const loaded = await load({ file: save(this.folder, this.file) });
    return { loaded, parameters: firstParameters(loaded.deployment, loaded.release, Date.now()) };
  }

  async check(triesWrongPin = false) {
    const { parameters } = await this.#load();
    const lines: string[] = [];
    const verdict = await requireTokens(
      kindOf('deployment'),
      parameters,
      this.at('ceremonies/1-deployment'),
      {
        triesWrongPin,
        report: (finding) => lines.push(describeFinding(finding)),
      },
    ).catch((error) => {
      if (error instanceof HoldfastError) return 'failed';
      throw error;
    });
    return { verdict, text: lines.join('\n'), errors: lines.filter((line) => line.startsWith('error')) };
  }

  /** Begins or continues the ceremony, and writes all files. */
  async hold() {
    const { loaded, parameters } = await this.#load();
    await perform(loaded, 'deployment', parameters, { prompter: this.prompter });
    await writeFiles(loaded);
    return verifyTranscript(this.read(TRANSCRIPT));
  }
}
