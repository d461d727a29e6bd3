/**
 * Checks a development fleet's prerequisites before anything is created or started, and compiles the native addons
 * of an installed package. It reports everything that is missing at once. It must not import an addon itself.
 */
import { spawnSync } from 'node:child_process';
import { accessSync, constants, existsSync, globSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { SOFTHSM_MODULE } from '#hsm/config';
import { BUILD_ADDONS, NO_PKCS11JS, say } from '#platform/output';
import { fail } from '#protocol/base';

const SOURCES = join(import.meta.dirname, '../../..');

/**
 * Checks that SoftHSM is installed.
 * @throws `configuration`
 */
export function requireSoftHsm(): void {
  refuseIfAny(missingSoftHsm());
}

/**
 * Checks that the tools for a software TPM are installed.
 * @throws `configuration`
 */
export function requireSoftwareTpm(): void {
  refuseIfAny([
    ...missingSoftHsm(),
    ...unless(isOnPath('swtpm') && isOnPath('swtpm_setup'), 'swtpm (Debian: swtpm-tools)'),
    ...unless(isOnPath('tpm2'), 'the TPM 2.0 tools (Debian: tpm2-tools)'),
  ]);
}

/**
 * Compiles the native addons, unless all are compiled.
 * @throws `configuration`
 */
export function buildAddons(): void {
  const binding = bindingFolder();
  const isBindingBuilt = binding !== undefined && existsSync(join(binding, 'build/Release/pkcs11.node'));
  const areOursBuilt = globSync('**/*.c', { cwd: SOURCES }).every((source) =>
    existsSync(join(SOURCES, source.replace(/c$/, 'node'))),
  );
  if (isBindingBuilt && areOursBuilt) return;
  const headers = join(process.execPath, '../../include/node');
  refuseIfAny([
    ...unless(
      isOnPath('cc') && (isBindingBuilt || isOnPath('c++')),
      'a compiler for C and C++ (Debian: g++)',
    ),
    ...unless(existsSync(join(headers, 'node_api.h')), `the headers of Node.js in ${headers}`),
    ...missingSoftHsm(),
    ...unless(
      hasAccess(SOURCES, constants.W_OK),
      `its addons, which the owner of the package must compile with ${BUILD_ADDONS}`,
    ),
    ...unless(binding !== undefined, NO_PKCS11JS),
  ]);
  say('Compiling the addons that nodes need. This happens once.');
  // Put this Node.js first on the PATH, because the script uses the headers of the first one that it finds.
  const env = { ...process.env, PATH: `${dirname(process.execPath)}${delimiter}${process.env['PATH']}` };
  const { status } = spawnSync(BUILD_ADDONS, { env, stdio: ['ignore', 'ignore', 'inherit'] });
  if (status !== 0)
    fail('configuration', `${BUILD_ADDONS} could not compile the addons: see its messages above`);
}

function missingSoftHsm(): string[] {
  return [
    ...unless(existsSync(SOFTHSM_MODULE), `SoftHSM at ${SOFTHSM_MODULE} (Debian: softhsm2)`),
    ...unless(isOnPath('pkcs11-tool'), 'pkcs11-tool (Debian: opensc)'),
  ];
}

function refuseIfAny(missing: readonly string[]): void {
  if (missing.length > 0)
    fail('configuration', `nothing was started, because a development fleet needs ${missing.join('; and ')}`);
}

function bindingFolder(): string | undefined {
  try {
    return dirname(fileURLToPath(import.meta.resolve('pkcs11js')));
  } catch {
    return undefined;
  }
}

const unless = (isPresent: boolean, what: string): string[] => (isPresent ? [] : [what]);

function isOnPath(program: string): boolean {
  return (process.env['PATH'] ?? '')
    .split(delimiter)
    .some((folder) => hasAccess(join(folder, program), constants.X_OK));
}

function hasAccess(path: string, mode: number): boolean {
  try {
    accessSync(path, mode);
    return true;
  } catch {
    return false;
  }
}
