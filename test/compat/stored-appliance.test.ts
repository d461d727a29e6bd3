/** Today's agent starts on the disks and software TPMs that each release left (stored-appliance-program.ts). */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { CeremonyHistory } from '../../src/operator/deployment/ceremonies/history.ts';
import { addressedEntry } from '../../src/operator/deployment/certificates/addresses.ts';
import { readDeployment } from '../../src/operator/deployment/file/read.ts';
import { type SmallImage, SoftwareHost, smallImage } from '../appliance/software-host.ts';
import { holdfast } from '../cli/holdfast.ts';
import { isSince } from './releases.ts';
import { releasesWith, unpack } from './stored-fixtures.ts';

/** Hosts before 0.9 set no delays between guesses, so they now state today's, and another digest of their settings. */
function withDefaultDelays({ login, ...statement }: { login?: { digest: string; tenants: object[] } }) {
  if (login === undefined) return statement;
  const guessDelaysMs = [0, 0, 0, 60_000, 300_000, 21_600_000, 86_400_000];
  const tenants = login.tenants.map((tenant) => ({ ...tenant, guessDelaysMs }));
  return { ...statement, login: { ...login, digest: expect.not.stringMatching(login.digest), tenants } };
}

describe.each(releasesWith('appliance', '0.4'))('the appliances of $version', ({ version }) => {
  let folder: string;
  const readJson = (name: string) => JSON.parse(readFileSync(join(folder, name), 'utf8'));
  beforeAll(() => {
    folder = unpack(version, 'appliance');
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  function image(serial: number): SmallImage {
    const at = join(folder, `image-${serial}`);
    const kernel = readFileSync(join(at, 'kernel.efi'));
    return { ...readJson(`image-${serial}/image.json`), folder: at, serial, kernel };
  }

  async function boot(name: string, serial: number): Promise<SoftwareHost> {
    const host = new SoftwareHost(join(folder, name), 0);
    onTestFinished(() => host.powerOff());
    await host.boot(image(serial));
    return host;
  }

  test('the image that was staged gets the sealed PIN without custodians, and takes over', async () => {
    const { pin, statement } = readJson('kept.json').byCards;
    const expected = isSince(version, '0.9') ? statement : withDefaultDelays(statement);
    const host = await boot('by-cards', 2);
    await host.node('open', 'ready');
    expect(host.agent.statement).toMatchObject({ ...expected, state: 'running' });
    expect(host.pin).toBe(pin);
    expect(host.asked).toContain('commit');

    await host.boot(image(2));
    expect(host.pin).toBe(pin);
  });

  test('a token under TPM custody opens, with its keys, its policy and its anchor', async () => {
    const { approval, keys, pages, anchor, statement } = readJson('kept.json').byTpm;
    const { agent } = await boot('by-tpm', 1);
    // Release 0.4 authenticated only a part of the state, so no later image vouches for it.
    expect(agent.statement).toMatchObject({
      ...statement,
      custody: { ...statement.custody, isOwn: version !== '0.4' },
    });
    expect(agent.statement.custody).toMatchObject({ unverifiedStarts: 1 });
    for (const [label, key] of Object.entries<object>(keys))
      expect(await agent.call('readKey', label, approval)).toMatchObject(key);
    expect(await agent.call('readPages', undefined, approval)).toEqual(pages);
    expect(await agent.anchor.start()).toEqual(anchor);
  });

  test("the operator's folder has the same fleet entry, and takes the next image", async () => {
    const entry = readFileSync(join(folder, 'clients/fleet-entry.json'), 'utf8');
    const file = join(folder, 'holdfast.yaml');
    const migrated = isSince(version, '0.8') ? 'has no old keys' : 'appliance.makers is replaced';
    expect((await holdfast('migrate-config', file)).out).toContain(migrated);
    const deployment = readDeployment(file);
    const { line } = addressedEntry({ deployment, ceremonies: new CeremonyHistory(deployment) });
    expect(JSON.parse(line)).toEqual(JSON.parse(entry));

    const generated = await holdfast('deploy', 'generate', '--file', file);
    if (isSince(version, '0.9')) expect(generated.code, generated.err).toBe(0);
    else expect(generated.err).toContain('this CLI manages only 0.9 and later');
    expect(readJson('clients/fleet-entry.json')).toEqual(JSON.parse(entry));

    smallImage(join(folder, 'image-3'), 3);
    writeFileSync(file, readFileSync(file, 'utf8').replace(/^release: .*/m, 'release: image-3'));
    const { code, err } = await holdfast('deploy', 'generate', '--dry-run', '--file', file);
    expect(code, err).toBe(0);
  });
});
