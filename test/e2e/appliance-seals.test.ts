/** The seals of TPM custody in one real image: on ext4 and dm-crypt, behind the kernel's TPM driver, with OVMF's log. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { efiPartitionOf } from '../../src/appliance/image-builder/disk.ts';
import { agentStatus, callAgent, fetchFirmware } from '../../src/appliance/operator-client/client.ts';
import { enrol } from '../../src/appliance/operator-client/enrol.ts';
import { runTool } from '../../src/appliance/run-tool.ts';
import { NODE_KEYS } from '../../src/hsm/exports/config.ts';
import { reachHost } from '../../src/operator/appliance/custody-calls.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import { signerFromPem } from '../../src/operator/signer.ts';
import * as v from '../../src/protocol/base/schema.ts';
import { VIRTUAL_MACHINES } from '../docs/tpm-hosts.ts';
import { at, build, command, HOUR_MS, PATIENT } from './appliances.ts';

/** Overwrites the second to the sixteenth mebibyte of the token's partition. */
async function damageTokenPartition(disk: string): Promise<void> {
  const { partitions } = JSON.parse(String(await runTool('sfdisk', ['--json', disk]))).partitiontable;
  await using file = await open(disk, 'r+');
  await file.write(Buffer.alloc(15 << 20, 1), { position: partitions[3].start * 512 + (1 << 20) });
}

test(
  "an appliance keeps its HSM keys after its token partition is damaged and the operator's key is replaced",
  async ({ onTestFinished }) => {
    const newKey = async (name: string) => (await command('ceremony', 'key', '--out', at(name))).out.trim();
    const image = await build('image-1', '--operator', await newKey('old.key'));
    const [port] = await freePorts(1);
    const url = `https://127.0.0.1:${port}`;
    const host = await VIRTUAL_MACHINES.make(at('host'), port!, at(), at('maker'));
    onTestFinished(async ({ task }) => {
      await host.powerOff();
      if (task.result?.state === 'fail') process.stderr.write(host.log().slice(-4000));
    });
    const until = (wanted: object) =>
      expect
        .poll(() => callAgent({ url, silenceMs: 20_000 }, '/v1/status', agentStatus), PATIENT)
        .toMatchObject(wanted);

    await host.powerOn(undefined, []);
    await until({ image, state: 'unconfigured' });
    const enrolled = await enrol(url);
    expect(enrolled).toMatchObject({ image, vendor: 'QEMU' });
    expect(JSON.stringify(await fetchFirmware(url))).toMatch(/firmware's code.*Calling EFI Application/);
    let key = 'old.key';
    const post = async (path: string, body: object) => {
      const { access } = await reachHost({ ...enrolled, url }, signerFromPem(readFileSync(at(key), 'utf8')));
      return callAgent(access, path, v.unknown(), body);
    };
    const call = (name: string, argument?: unknown) =>
      post('/v1/token', { name, argument, approval: 'cards' });
    await call('take', { slot: { storage: 'disk', label: 'site' } });
    for (const { label } of Object.values(NODE_KEYS)) await call('createKey', label);
    await call('bind', { entry: 'e', witnessRootKey: 'w', releaseKey: 'r', makers: [], waitSeconds: 1 });
    const sealingKey = await call('readKey', NODE_KEYS.sealing.label);

    await host.powerOff();
    await damageTokenPartition(host.disk);
    key = 'new.key';
    await newKey(key);
    execFileSync('openssl', ['pkey', '-in', at(key), '-pubout', '-out', at('operator.pem')]);
    execFileSync('mcopy', ['-o', '-i', efiPartitionOf(host.disk), at('operator.pem'), '::operator.pem']);
    await host.powerOn(undefined, []);
    await until({ serial: 1 });
    expect(await callAgent({ url }, '/v1/status', agentStatus)).toMatchObject({
      state: 'lost',
      problem: { cause: 'token-disk' },
    });

    await post('/v1/restart?token', {});
    await until({ state: 'unconfigured', custody: { isOwn: true } });
    expect(await call('readKey', NODE_KEYS.sealing.label)).toEqual(sealingKey);
    expect(await call('signRequest', 'MAA')).toHaveProperty('result');
  },
  HOUR_MS,
);
