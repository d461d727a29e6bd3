/**
 * Tests what needs a real swtpm and a real SoftHSM: commands that time out, the TPM's bus, firmwares, endorsement
 * keys, and a token's files.
 */
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { EVENT_LOG_FILE } from '../../src/appliance/firmware/event-log.ts';
import { imagePcrsOf, programsOf } from '../../src/appliance/image/measure.ts';
import { enrol } from '../../src/appliance/operator-client/enrol.ts';
import { SealedPin } from '../../src/appliance/seal/sealed-pin.ts';
import { isEndorsed } from '../../src/appliance/tpm/endorsement.ts';
import { NODE_KEYS } from '../../src/hsm/exports/config.ts';
import { ApplianceToken } from '../../src/operator/appliance/ceremony-token.ts';
import { checkMachine } from '../../src/operator/appliance/check-machine.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import { NO_ID } from '../../src/protocol/base/bytes.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { readPcrs } from '../../src/protocol/trust/quote.ts';
import { CALLING, FIRMWARES, optionRom, PATHS, program, RETURNING, version } from './firmware.ts';
import { SoftwareHost, smallImage, vendorCertificatesIn } from './software-host.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-real-tpm-'));
const at = (...path: string[]) => join(folder, ...path);
const [host, other] = (await freePorts(2)).map((port) => new SoftwareHost(at(`${port}`), port)) as [
  SoftwareHost,
  SoftwareHost,
];
const [image, next] = [smallImage(at('1'), 1), smallImage(at('2'), 2)];
const PLAIN = FIRMWARES['as the profile says'];
const call = (name: string, argument?: unknown) => host.agent.call(name, argument, 'cards');

beforeAll(async () => {
  for (const one of [host, other]) await one.manufacture(at('maker'));
  host.firmware = PLAIN;
  await host.boot(image);
  await call('take', { slot: { storage: 'disk', label: 'site' } });
  cpSync(host.disk, at('older'), { recursive: true });
  for (const { label } of Object.values(NODE_KEYS)) await call('createKey', label);
  await call('createPages', 1);
  await call('bind', { entry: 'e', witnessRootKey: 'w', releaseKey: 'r', makers: [], waitSeconds: 1 });
});
afterAll(async () => {
  for (const one of [host, other]) await one.powerOff();
  rmSync(folder, { recursive: true });
});

test('the agent survives two timeouts of each TPM command, one before and one after it has run', async () => {
  const real = host.tpm2;
  const sent = new Set<string>();
  const work = async (failing?: string) => {
    let times = 0;
    const tpm2: typeof real = async (args, input) => {
      const isFirmware = args[0] === 'pcrextend' && args.length > 2;
      const turn = args[0] === failing && !isFirmware ? ++times : 0;
      sent.add(args[0]!);
      const answer = turn === 1 ? undefined : await real(args, input);
      return answer && turn !== 2 ? answer : Promise.reject(new Error('Timer expired'));
    };
    await Object.assign(host, { tpm2 }).boot(image);
    expect(host.agent.statement.custody, failing).toMatchObject({ isOwn: true });
    if (/^(create|nv(increment)?)$/.test(failing ?? 'nv')) await host.agent.anchor.allowUnclean();
  };
  await work();
  for (const name of sent) await work(name);
  await work();
  Object.assign(host, { tpm2: real });
  expect([sent.size > 10, sent.has('nvundefine')]).toEqual([true, false]);
});

test("if the TPM fails to derive the image's key, the next boot opens the token and still counts the state as sealed by the image", async () => {
  const real = host.tpm2;
  const tpm2: typeof real = (args, input) =>
    args[0] === 'hmac' ? Promise.reject(new Error('no')) : real(args, input);
  await Object.assign(host, { tpm2 }).boot(image);
  expect(host.agent.status).toMatchObject({ state: 'lost', problem: { cause: 'device-error' } });
  await Object.assign(host, { tpm2: real }).boot(image);
  expect(host.agent.statement.custody?.isOwn).toBe(true);
});

test('a sealed PIN that the TPM does not unseal is reported with the cause, and the boot event that differs', async () => {
  for (const [firmware, words] of [
    [[...PLAIN, optionRom(5)], 'its drivers (PCR 2); new: a driver from an option ROM at PCI 5.0'],
    [PLAIN.with(0, version('2')), "changed: the firmware's version"],
    [
      [...PLAIN, program(PATHS.network), RETURNING, CALLING],
      'from the network; new: a boot option that was tried first',
    ],
  ] as const) {
    await Object.assign(host, { firmware }).boot(image);
    expect(host.agent.status.problem).toEqual({
      cause: 'other-firmware',
      message: expect.stringContaining(words),
    });
  }
  for (const [on, cause] of [
    [host, 'old-disk'],
    [other, 'damaged'],
  ] as const) {
    await Object.assign(on, { firmware: PLAIN }).powerOn(image);
    await expect(new SealedPin(on.tpm, at('older')).open()).rejects.toMatchObject({ problem: { cause } });
  }
});

const BAD_PARTITION: typeof host.machine = {
  async openDisk(_, isNew) {
    if (!isNew) throw new Error('I/O error');
    rmSync(join(host.disk, 'token'), { recursive: true });
    host.moduleOf('disk');
  },
};

test('a token repair does not erase a partition that still opens, or whose copy is damaged', async () => {
  expect(() => host.agent.requestTokenRepair()).toThrow('no fault');
  await Object.assign(host, { machine: BAD_PARTITION }).boot(image);
  host.agent.requestTokenRepair();
  await Object.assign(host, { machine: {} }).boot(image);
  expect(host.asked.join()).not.toContain('put back');

  await Object.assign(host, { machine: BAD_PARTITION }).boot(image);
  writeFileSync(join(host.disk, 'token-copy'), 'damaged');
  host.agent.requestTokenRepair();
  await host.boot(image);
  await Object.assign(host, { machine: {} }).boot(image);
  expect(await call('signRequest', 'MAA')).toEqual(expect.any(String));
});

test("damaged key files and a lost token partition are restored from the token's copy", async () => {
  const works = async () => {
    await host.boot(image);
    expect([await call('signRequest', 'MAA'), await call('readPages')]).toEqual([
      expect.any(String),
      expect.any(Object),
    ]);
  };
  const files = () => globSync(join(host.disk, 'token/tokens/*/*.object'));
  const isData = (file: string) =>
    !file.endsWith('token.object') && readFileSync(file).readBigUInt64BE(24) === 0n;
  writeFileSync(join(host.disk, 'token-copy'), 'damaged');
  await host.boot(image);
  for (const [i, file] of files()
    .filter((one) => !isData(one))
    .entries())
    if (i % 2 === 0) writeFileSync(file, '');
    else rmSync(file);
  await works();

  const counters = files().find(isData)!;
  rmSync(counters);
  await host.boot(image);
  expect([files().includes(counters), host.asked.join()]).toEqual([
    false,
    expect.not.stringContaining('put back'),
  ]);

  host.machine = BAD_PARTITION;
  await host.boot(image);
  expect(host.agent.status).toMatchObject({ state: 'lost', problem: { cause: 'token-disk' } });
  host.agent.requestTokenRepair();
  await works();
  host.machine = {};
  expect(files()).toContain(counters);

  const copy = readFileSync(join(host.disk, 'token-copy'));
  await call('destroyKey', NODE_KEYS.tls.label);
  writeFileSync(join(host.disk, 'token-copy'), copy, { flag: 'wx' });
  await host.boot(image);
  expect(await call('readKey', NODE_KEYS.tls.label)).toBeUndefined();
});

test("no secret crosses the TPM's bus unencrypted", async () => {
  other.busLog = at('bus');
  await other.powerOn(image);
  other.busLog = undefined;
  const { tpm } = other;
  const secret = Buffer.from('a secret of thirty-two bytes, ok');
  const sealed = await tpm.seal(secret, tpm.pcrs, await tpm.readCounter('secrets'));
  expect(await tpm.unseal(sealed)).toEqual(secret);
  await tpm.endUnsealing();
  const bus = Buffer.from(
    readFileSync(at('bus'), 'utf8')
      .match(/^( +[\dA-F]{2})+ *$/gm)!
      .join('')
      .replaceAll(' ', ''),
    'hex',
  );
  expect([sealed.private, secret, tpm.imageKey!].map((bytes) => bus.includes(bytes))).toEqual([
    true,
    false,
    false,
  ]);
});

test('an image has the same measurement on all firmwares, and can seal for the next image on each', async () => {
  const ids = new Set<string>();
  for (const firmware of Object.values(FIRMWARES)) {
    await Object.assign(other, { firmware }).boot(image);
    const enrolled = await enrol(other.url);
    expect(enrolled.image).toBe(image.measurement);
    ids.add(enrolled.firmware);
    const held = { pin: new Secret('the PIN'), sealedFor: NO_ID };
    await new SealedPin(other.tpm, at('seals')).keep(held, imagePcrsOf(next.kernel), programsOf(next.kernel));
    await other.powerOn(next);
    expect((await new SealedPin(other.tpm, at('seals')).open()).pin.reveal()).toBe('the PIN');
    expect(() => readPcrs(other.tpm.pcrs, programsOf(image.kernel))).toThrow('other events');
  }
  expect(ids.size).toBe(4);
});

test('a ceremony refuses a host whose firmware runs a program before the image, until that program is approved', async () => {
  const firmware = FIRMWARES['with a program of its own'];
  await Object.assign(other, { firmware }).boot(image);
  const location = { url: other.url, images: [image.measurement], makers: vendorCertificatesIn(at('maker')) };
  const attest = (more: object) =>
    new ApplianceToken('site', { softhsm: '' }, { ...location, ...more } as never, {} as never).attest();
  const firmwarePrograms = [firmware[1]!.digest.toString('hex')];
  await expect(attest({})).rejects.toThrow(`runs the program \\vendor\\services.efi (${firmwarePrograms})`);
  expect((await attest({ firmwarePrograms })).host).toMatchObject({ firmwarePrograms });
});

test('a TPM with an ECC key and its own intermediate is enrolled, and passes the check of its machine', async () => {
  await other.boot(image);
  const tpm2 = (command: string, input?: Buffer) => other.tpm2(command.split(' '), input);
  const store = async (index: string, bytes: Buffer) => {
    await tpm2(`nvdefine ${index} -s ${bytes.length} -a authread|authwrite|no_da`);
    await tpm2(`nvwrite ${index} -i -`, bytes);
  };
  await tpm2(`createek -G ecc -c own-ek -f pem -u ${at('maker/ek.pem')}`);
  writeFileSync(at('maker/extensions'), 'extendedKeyUsage=2.23.133.8.1');
  const signing =
    'x509 -new -subj /CN=TPM -force_pubkey ek.pem -CA issuer.pem -CAkey key.pem -extfile extensions -outform der';
  await store('0x1c0000a', execFileSync('openssl', signing.split(' '), { cwd: at('maker') }));
  await tpm2('nvundefine -C p 0x1c00002');
  const vendors = at('maker/swtpm-localca-rootca-cert.pem');
  const chain = Buffer.concat(
    [at('maker/issuer.pem'), vendors].map((file) => new X509Certificate(readFileSync(file)).raw),
  );
  await store('0x1c00100', chain.subarray(0, 700));
  await store('0x1c00101', chain.subarray(700));
  await tpm2('nvdefine 0x1c00102 -s 8 -a authread|authwrite|no_da');
  const { certificate, intermediates } = await enrol(other.url);
  const root = readFileSync(vendors, 'utf8');
  expect([
    isEndorsed(certificate, root, { intermediates }),
    isEndorsed(certificate, root),
    isEndorsed(certificate, '', { intermediates }),
  ]).toEqual([true, false, false]);

  const write = (path: string, content: string | Buffer) => {
    mkdirSync(dirname(at(path)), { recursive: true });
    writeFileSync(at(path), content);
  };
  const errors = async () =>
    (await checkMachine({ root: folder, tpm2: other.tpm2, vendors })).findings.flatMap(
      ({ level, message }) => (level === 'error' ? message : []),
    );
  expect(await errors()).toEqual(['this system has none']);
  write(EVENT_LOG_FILE, other.eventLog);
  write('sys/class/tpm/tpm0/pcr-sha256/4', `${other.tpm.pcrs.toString('hex', 64, 96).toUpperCase()}\n`);
  expect(await errors()).toEqual([]);
  write('sys/class/tpm/tpm0/pcr-sha256/4', NO_ID);
  await tpm2('changeauth -c o password');
  expect(await errors()).toEqual(['it does not explain PCR 4', expect.stringContaining('has a password')]);
});
