/**
 * What `holdfast token check` says of other PKCS#11 modules of Debian. test/e2e/modules.test.ts runs nodes on
 * some. `scripts/setup.sh --modules` installs those that are missing.
 * @needs modules
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import pkcs11js from 'pkcs11js';
import { afterAll, expect, it, vi } from 'vitest';
import { Folder } from '../../../src/operator/ceremony/run/folder.ts';
import { developmentModule } from '../../../src/operator/local/modules.ts';
import { freePorts } from '../../../src/operator/local/ports.ts';
import { holdfast, MAIN, ran } from '../../cli/holdfast.ts';
import { end } from '../../end.ts';
import { makeHsm } from './faults/hsm.ts';
import { makeSoftHsm, PIN, SOFTHSM } from './softhsm.ts';

const LIBRARIES = `/usr/lib/${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu`;
const NSS = `${LIBRARIES}/libsoftokn3.so`;
const P11_KIT = `${LIBRARIES}/pkcs11/p11-kit-client.so`;
const TPM = `${LIBRARIES}/pkcs11/libtpm2_pkcs11.so`;
const OPENCRYPTOKI = developmentModule('opencryptoki');
const SPY = `${LIBRARIES}/pkcs11/pkcs11-spy.so`;

const mayIsolate = spawnSync('unshare', ['--map-root-user', '--mount', '--ipc', 'true']).status === 0;

const hsm = makeSoftHsm(['node']);
const servers: ChildProcess[] = [];
afterAll(async () => {
  await Promise.all(servers.map((server) => end(server)));
  hsm.remove();
});

const pinFile = (pin: string): string => {
  const file = join(hsm.folder, `pin-${pin}`);
  writeFileSync(file, pin, { mode: 0o600 });
  return file;
};
const check = (module: string, pin: string, ...more: string[]) =>
  holdfast('token', 'check', '--module', module, '--pin-file', pinFile(pin), ...more);

it('a wrong PIN is reported as wrong, and the CLI exits with 7', async () => {
  const { code, err } = await check(SOFTHSM, '654321', '--label', 'node');
  expect({ code, err }).toEqual({
    code: 7,
    err: expect.stringMatching(/^error: pin-refused: the token refused its PIN.*\n {2}next: .*\n$/),
  });
});

it('the error for a missing token names it, and lists the tokens that exist', async () => {
  const { code, err } = await check(SOFTHSM, PIN, '--label', 'nobody');
  expect({ code, err }).toEqual({
    code: 1,
    err: expect.stringMatching(
      /^error: token-unavailable: no token has this name \(label: nobody, tokens: "node" \(serial/,
    ),
  });
});

it('the report on an HSM lists the checks, keys and misuse attempts but no PIN, and the token is empty afterwards', async () => {
  const report = join(hsm.folder, 'report.json');
  const { code, out } = await check(makeHsm(hsm.folder, 'nShield'), PIN, '--label', 'node', '--full', report);
  expect({ code, out }).toEqual({
    code: 0,
    out: expect.stringContaining('It holds no keys and no counters of a node.'),
  });
  const text = readFileSync(report, 'utf8');
  const whole = {
    trials: expect.any(Array),
    verdict: { suitable: true },
    keys: expect.any(Object),
    misuse: expect.any(Array),
  };
  expect(JSON.parse(text)).toMatchObject(whole);
  expect(text).not.toContain(PIN);
});

it.skipIf(!existsSync(NSS))(
  'NSS: a node can run although NSS has no data objects and needs an initialisation string',
  async () => {
    const folder = join(hsm.folder, 'nss');
    mkdirSync(folder);
    const told = `configdir='sql:${folder}' certPrefix='' keyPrefix='' secmod='secmod.db' flags=`;
    setNssPin(told, 'nss-pin');
    expect(await check(NSS, 'nss-pin')).toMatchObject({
      code: 1,
      err: expect.stringContaining('wants an initialisation string'),
    });
    const { code, out } = await check(NSS, 'nss-pin', '--init-string', told, '--label', 'NSS Certificate DB');
    expect({ code, out }).toEqual({
      code: 0,
      out: expect.stringMatching(/no private data objects.*\nrestart +yes.*A node can run with profile nss/s),
    });
    expect(out).toMatch(/sealing suite x963 +yes/);
  },
);

it.skipIf(!existsSync(P11_KIT))(
  'p11-kit: the check fails, because its client does not pass on the token’s CKM_ECDH1_DERIVE',
  async () => {
    const socket = join(hsm.folder, 'p11-kit');
    const server = spawn(
      'p11-kit',
      ['server', '--foreground', '--name', socket, '--provider', SOFTHSM, 'pkcs11:'],
      {
        env: { ...process.env, XDG_RUNTIME_DIR: hsm.folder },
        stdio: ['ignore', 'pipe', 'ignore'],
      },
    );
    servers.push(server);
    await once(server.stdout, 'data');
    process.env['P11_KIT_SERVER_ADDRESS'] = `unix:path=${socket}`;
    const { code, out } = await check(P11_KIT, PIN, '--label', 'node');
    expect({ code, out }).toEqual({
      code: 1,
      out: expect.stringMatching(/the token lacks CKM_ECDH1_DERIVE/),
    });
  },
);

it.skipIf(!existsSync(TPM))(
  'an emulated TPM: it has no ECDH, and the check reaches a verdict even if a login fails midway',
  async () => {
    const folder = join(hsm.folder, 'tpm');
    mkdirSync(folder);
    const port = await portsInARow();
    const at = [
      '--tpmstate',
      `dir=${folder}`,
      '--server',
      `type=tcp,port=${port}`,
      '--ctrl',
      `type=tcp,port=${port + 1}`,
    ];
    servers.push(
      spawn('swtpm', ['socket', '--tpm2', ...at, '--flags', 'not-need-init,startup-clear'], {
        stdio: 'ignore',
      }),
    );
    Object.assign(process.env, {
      TPM2_PKCS11_STORE: folder,
      TPM2_PKCS11_TCTI: `swtpm:port=${port}`,
      TSS2_LOG: 'all+NONE',
    });
    const tool = (...command: string[]) =>
      execFileSync('pkcs11-tool', ['--module', TPM, '--so-pin', '12345678', ...command], { stdio: 'ignore' });
    await vi.waitFor(() => tool('--init-token', '--slot-index', '0', '--label', 'node'), {
      timeout: 60_000,
      interval: 200,
    });
    tool('--init-pin', '--login', '--login-type', 'so', '--new-pin', PIN, '--token-label', 'node');
    const { code, out } = await check(TPM, PIN, '--label', 'node');
    expect({ code, out }).toEqual({
      code: 1,
      out: expect.stringMatching(/the token lacks CKM_ECDH1_DERIVE/),
    });
    expect(out).toMatch(/What it holds could not be read: .*C_Login.*\n\nA node cannot run with this HSM/);
  },
);

const { module: openCryptoki } = OPENCRYPTOKI.location('', '');
it.skipIf(!existsSync(openCryptoki) || !mayIsolate)(
  'openCryptoki: a node can run on its software token, which is simulated',
  async () => {
    const site = new Folder(hsm.folder);
    for (const file of ['pin', 'so-pin']) site.write(['ock', file], PIN);
    await OPENCRYPTOKI.initialise(site, 'ock', site.path('ock'));
    const [launcher = '', ...before] = OPENCRYPTOKI.launcher(site.path('ock'));
    const { code, out } = await ran(launcher, [
      ...before,
      process.execPath,
      MAIN,
      'token',
      'check',
      '--module',
      openCryptoki,
      '--pin-file',
      pinFile(PIN),
    ]);
    expect({ code, out }).toEqual({
      code: 0,
      out: expect.stringMatching(/host, simulated: it protects nothing.*\nrestart +yes/s),
    });
  },
);

it.skipIf(!existsSync(SPY))(
  "OpenSC's spy: a node could run, and the command warns that the log holds the PIN",
  async () => {
    const log = join(hsm.folder, 'spy.log');
    Object.assign(process.env, { PKCS11SPY: SOFTHSM, PKCS11SPY_OUTPUT: log });
    const { code, out, err } = await check(SPY, PIN, '--label', 'node');
    expect({ code, err }).toEqual({ code: 0, err: expect.stringContaining(`${log} will hold the PIN`) });
    expect(out).toContain('A node can run with profile softhsm2');
    expect(readFileSync(log, 'latin1')).toContain(PIN);
  },
);

/** swtpm and its clients use two ports, of which the second follows the first. */
async function portsInARow(): Promise<number> {
  for (;;) {
    const [port = 0, next] = await freePorts(2);
    if (next === port + 1) return port;
  }
}

/** Gives a new database of NSS its first PIN, as certutil does. */
function setNssPin(told: string, pin: string): void {
  const library = new pkcs11js.PKCS11();
  library.load(NSS);
  library.C_Initialize({ flags: pkcs11js.CKF_OS_LOCKING_OK, libraryParameters: told } as never);
  const [, database] = library.C_GetSlotList(true);
  const session = library.C_OpenSession(
    database as Buffer,
    pkcs11js.CKF_SERIAL_SESSION | pkcs11js.CKF_RW_SESSION,
  );
  library.C_Login(session, pkcs11js.CKU_SO, '');
  library.C_InitPIN(session, pin);
  library.C_Finalize();
}
