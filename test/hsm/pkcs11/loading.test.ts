/** Which libraries a vendor's module gets, and what is said when it does not load. */
import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { readSlotInfo } from '../../../src/hsm/provisioning/slot.ts';
import { lookForToken } from '../../../src/hsm/provisioning/tools/tools.ts';
import { holdfast } from '../../cli/holdfast.ts';
import { refused } from '../../refusal.ts';
import { makeSoftHsm, PIN, SOFTHSM } from './softhsm.ts';

const OWN = 'HOLDFAST_HSM_OWN_LIBRARIES';
const hsm = makeSoftHsm(['node']);
afterAll(() => hsm.remove());
afterEach(() => vi.unstubAllEnvs());

function library(name: string, source: string, ...linked: string[]): string {
  const path = join(hsm.folder, name);
  execFileSync('cc', ['-shared', '-fPIC', '-o', path, '-xc', '-', '-xnone', ...linked], { input: source });
  return path;
}

/** SoftHSM behind a module that starts only if this condition holds in it. */
const moduleThatNeeds = (condition: string) => `
  #include <dlfcn.h>
  #include <string.h>
  extern char **environ;
  const char *OpenSSL_version(int);
  static unsigned long device_error(void *arguments) { return 0x30; }
  unsigned long C_GetFunctionList(void ***list) {
    unsigned long (*real)(void *) = dlsym(dlopen("${SOFTHSM}", RTLD_NOW), "C_GetFunctionList");
    unsigned long answer = real(list);
    /* C_Initialize follows the version. */
    if (!(${condition})) (*list)[1] = device_error;
    return answer;
  }`;

/** Node exports a function of this name too. */
const vendorsSsl = (name: string) => library(name, 'const char *OpenSSL_version(int _) { return "vendor"; }');
const WANTS_OWN_SSL = moduleThatNeeds('!strcmp(OpenSSL_version(0), "vendor")');

test('a module gets its own OpenSSL if its environment says so', async () => {
  const module = library('own.so', WANTS_OWN_SSL, vendorsSsl('libssl.so.10'));
  await expect(lookForToken({ module, environment: {} })).rejects.toEqual(
    refused('token-unavailable', `uses libssl.so.10, but gets the OpenSSL of Node.js: try ${OWN}=1`),
  );
  await expect(lookForToken({ module, environment: { [OWN]: '1' } })).resolves.toBeUndefined();
});

test('a module that uses the C library’s `environ` loads with the default settings', async () => {
  const module = library('environ.so', moduleThatNeeds('environ'));
  await expect(lookForToken({ module, environment: {} })).resolves.toBeUndefined();
});

test("an invalid value of the module's own-libraries setting is refused", () => {
  vi.stubEnv(OWN, 'yes');
  expect(() => readSlotInfo(hsm.config('node'))).toThrow(refused('configuration', `${OWN}: expected 0 or 1`));
});

test.each(['0', '1'])("a failed load gives the loader's reason once (own libraries: %s)", async (own) => {
  const missing = vendorsSsl('libmissing.so.10');
  const module = library('lacking.so', WANTS_OWN_SSL, missing);
  rmSync(missing);
  const pinFile = join(hsm.folder, 'pin');
  writeFileSync(pinFile, PIN, { mode: 0o600 });
  vi.stubEnv(OWN, own);
  const { code, out, err } = await holdfast('token', 'check', '--module', module, '--pin-file', pinFile);
  expect(code).not.toBe(0);
  expect(`${out}${err}`.match(/libmissing\.so\.10: cannot open shared object file/g), err).toHaveLength(1);
});
