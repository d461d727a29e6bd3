/**
 * What operators have stored since release 0.7: the record behind a plan, a snapshot secret for each node, the transcript
 * of a remote signing, the votes behind a restore's notice, and the snapshot of a restored fleet.
 *
 * @needs clock
 */
import '../client/fast-signatures.ts';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { SOFTHSM_MODULE } from '../../src/hsm/provisioning/locations.ts';
import { newDevice, storedDevice } from './stored-devices.ts';
import { releasesThatStored } from './stored-fixtures.ts';
import { NODES, StoredFleet } from './stored-fleet.ts';
import { StoredOperator } from './stored-upgrade.ts';

describe.each(releasesThatStored('deployment'))("the operator's folder of $version", ({ version }) => {
  let stored: StoredFleet;
  const GENERATE = 'deploy generate --file vault/holdfast.yaml';
  beforeAll(async () => {
    stored = await StoredFleet.of(version, { part: 'deployment' });
  });
  afterAll(() => stored?.remove());

  test('has a transcript of a remote signing, in which the operator gave a card', async () => {
    const { out } = await stored.succeeds('ceremony verify --dir vault/ceremonies/2-remote-signing');
    expect(out).toMatch(/Nobody met.*the cards of Carl, Ada were given/s);
  });

  test('produces a plan that names only the changed keys', async () => {
    await new StoredOperator(stored).nameNextRelease();
    stored.edit(['vault/holdfast.yaml'], (text) => text.replace(/(?<=metrics: 127\.0\.0\.1:)\d+/, '9465'));
    const { out } = await stored.succeeds(`${GENERATE} --dry-run`);
    expect(out.match(/^ +\S+(?=: .* -> )/gm)).toEqual(['  release', '  sites[node-1].metrics']);
  });

  test('keeps the snapshot secret of each node through an upgrade', async () => {
    const digests = () =>
      NODES.map((node) => stored.readJson(`vault/hosts/${node}/etc/node.json`).snapshotSecretDigest);
    const before = digests();
    expect(new Set(before).size).toBe(NODES.length);
    await new StoredOperator(stored).sign();
    expect(digests()).toEqual(before);
  });
});

describe.each(releasesThatStored('restored-pinned'))('a fleet that $version restored', ({ version }) => {
  let stored: StoredFleet;
  beforeAll(async () => {
    stored = await StoredFleet.of(version, { part: 'restored-pinned' });
  });
  afterAll(() => stored?.remove());

  test('has a snapshot that names the readmission, and passes a drill', async () => {
    expect(stored.read('restored.snapshot')).toContain('"readmitted"');
    const spare = 'node-1-spare-2';
    const token = `--module ${SOFTHSM_MODULE} --label ${spare} --pin-file fleet/${spare}/pin`;
    const { out } = await stored.succeeds(`token drill restored.snapshot ${token}`);
    expect(out).toMatch(/opens ([1-9]\d*) of \1 shares/);
  });

  test("reports in `fromSnapshot` whether the passcode is the snapshot's or a later one", async () => {
    await stored.start(['accounts', ...NODES]);
    const statusOf = async (user: string) => (await newDevice(stored, user)).status();
    expect(await statusOf('changed')).toMatchObject({ fromSnapshot: { isLater: false } });
    await (await storedDevice(stored, 'changed')).status();
    expect(await statusOf('changed')).toMatchObject({ fromSnapshot: { isLater: true } });
  });
});
