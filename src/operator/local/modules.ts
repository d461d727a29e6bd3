/**
 * The PKCS#11 modules that nodes of a development fleet can have, and how each finds its token.
 * All are software. A token is always in `tokens/` of its node's folder, beside the files `pin` and `so-pin`.
 */
import { execFile, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { SOFTHSM_MODULE } from '#hsm/config';
import { fail } from '#protocol/base';
import type { Folder } from '../ceremony/run/folder.ts';

export interface DevelopmentModule {
  /** The number of random bytes in a PIN. */
  readonly pinBytes: number;
  /** Returns the token's block in a configuration, without the PIN. @param folder the node's absolute path */
  readonly location: (
    folder: string,
    label: string,
  ) => { module: string; label: string; initString?: string };
  readonly environment: (folder: string) => Readonly<Record<string, string>>;
  /** The command through which a program must run to use the token; empty if it needs none. */
  readonly launcher: (folder: string) => readonly string[];
  /**
   * Makes the token in `tokens/` of the folder `staging`. The token must still work after a move to the node's
   * folder.
   */
  readonly initialise: (workspace: Folder, node: string, staging: string) => Promise<void>;
  /**
   * Checks that the module is installed.
   * @throws `configuration`
   */
  readonly requireInstalled?: () => void;
}

const run = promisify(execFile);
const PROJECT = join(import.meta.dirname, '../../..');
const OPENCRYPTOKI = join(PROJECT, 'node_modules/.opencryptoki/lib/libopencryptoki.so.0');
const NSS = `/usr/lib/${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu/libsoftokn3.so`;

const softHsm: DevelopmentModule = {
  pinBytes: 18,
  location: (_, label) => ({ module: SOFTHSM_MODULE, label }),
  environment: (folder) => ({ SOFTHSM2_CONF: join(folder, 'softhsm2.conf') }),
  launcher: () => [],
  initialise: async (workspace, node, staging) => {
    workspace.onAction?.(`softhsm/init-token.sh ${node} ${node} ${node}/so-pin ${node}/pin`);
    await run(join(PROJECT, 'softhsm/init-token.sh'), [
      staging,
      node,
      workspace.path(node, 'so-pin'),
      workspace.path(node, 'pin'),
    ]);
    const conf = readFileSync(join(staging, 'softhsm2.conf'), 'utf8');
    workspace.write(
      [node, 'softhsm2.conf'],
      conf.replace(join(staging, 'tokens'), workspace.path(node, 'tokens')),
    );
  },
};

const openCryptoki: DevelopmentModule = {
  // Use 6 random bytes, because openCryptoki's PINs have at most 8 characters.
  pinBytes: 6,
  location: (_, label) => ({ module: OPENCRYPTOKI, label }),
  environment: () => ({}),
  launcher: (folder) => [join(PROJECT, 'scripts/opencryptoki'), join(folder, 'tokens')],
  initialise: async (workspace, node, staging) => {
    // The security officer's initial PIN, which every new token has.
    const first = '87654321';
    const env = {
      ...process.env,
      PIN: workspace.read(node, 'pin')?.trim(),
      SO_PIN: workspace.read(node, 'so-pin')?.trim(),
    };
    const [launcher = '', ...tool] = [
      ...openCryptoki.launcher(staging),
      'pkcs11-tool',
      '--module',
      OPENCRYPTOKI,
      '--slot',
      '0',
      '--so-pin',
      first,
    ];
    await run(launcher, [...tool, '--init-token', '--label', node]);
    await run(launcher, [...tool, '--login', '--login-type', 'so', '--init-pin', '--new-pin', 'env:PIN'], {
      env,
    });
    await run(
      launcher,
      [...tool, '--login', '--login-type', 'so', '--change-pin', '--new-pin', 'env:SO_PIN'],
      { env },
    );
  },
  requireInstalled: () =>
    requirePresent(
      existsSync(OPENCRYPTOKI),
      'openCryptoki is missing: in a checkout, run scripts/setup.sh --modules',
    ),
};

const nss: DevelopmentModule = {
  ...softHsm,
  location: (folder, label) => {
    const database = join(folder, 'tokens').replace(/['\\]/g, '\\$&');
    return { module: NSS, label, initString: `configdir='sql:${database}' dbTokenDescription='${label}'` };
  },
  environment: () => ({}),
  initialise: async (workspace, node, staging) => {
    mkdirSync(join(staging, 'tokens'), { mode: 0o700 });
    await run('certutil', ['-N', '-d', `sql:${join(staging, 'tokens')}`, '-f', workspace.path(node, 'pin')]);
  },
  requireInstalled: () =>
    requirePresent(
      existsSync(NSS) && spawnSync('certutil').error === undefined,
      'NSS or its certutil is missing (Debian: libnss3-tools)',
    ),
};

export const SOFTHSM = 'softhsm';
const MODULES = new Map([
  [SOFTHSM, softHsm],
  ['opencryptoki', openCryptoki],
  ['nss', nss],
]);
export const MODULE_NAMES = [...MODULES.keys()];

/**
 * Returns a PKCS#11 module for development nodes.
 * @param name one of `MODULE_NAMES`, or the path of a module that passes its calls on to SoftHSM, such as a
 * test double
 */
export function developmentModule(name = SOFTHSM): DevelopmentModule {
  return (
    MODULES.get(name) ?? {
      ...softHsm,
      location: (_, label) => ({ module: name, label }),
      requireInstalled: () => requirePresent(existsSync(name), `there is no module ${name}`),
    }
  );
}

function requirePresent(isPresent: boolean, missing: string): void {
  if (!isPresent) fail('configuration', `nothing was made, because ${missing}`);
}
