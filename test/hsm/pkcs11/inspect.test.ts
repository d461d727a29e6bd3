import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { NODE_KEYS } from '../../../src/hsm/pkcs11/keys/roles.ts';
import { openSigner } from '../../../src/hsm/pkcs11/signers.ts';
import { createNodeKeys, openCreation } from '../../../src/hsm/provisioning/creation.ts';
import { inspectToken } from '../../../src/hsm/provisioning/inspect.ts';
import { makeSoftHsm } from './softhsm.ts';

const hsm = makeSoftHsm(['node', 'empty', 'witness']);

beforeAll(() => {
  createNodeKeys({ ...hsm.config('node'), pages: 4 });
});
afterAll(() => hsm.remove());

describe('the report on a token', () => {
  it('shows for a complete node that its keys were made inside, never left and have one mechanism, and its counters verify', () => {
    const report = inspectToken(hsm.config('node'));
    expect(report.mechanisms).toContain('CKM_ECDH1_DERIVE');
    for (const { label, kind } of Object.values(NODE_KEYS)) {
      const only = { 'p256-sign': '0x1041', 'p256-derive': '0x1050', mac: '0x251', ed25519: '' }[kind];
      expect(report.keys[label]).toMatchObject({
        found: {
          attributes: {
            LOCAL: true,
            NEVER_EXTRACTABLE: true,
            ALWAYS_SENSITIVE: true,
            EXTRACTABLE: false,
            ALLOWED_MECHANISMS: only,
          },
        },
      });
    }
    expect(report.counters).toEqual({ found: { pages: 4, slots: 0, sequence: 0n, quarantined: false } });
    const kinds = report.objects.map((object) => object.class).toSorted();
    expect(kinds).toEqual([
      ...Array(5).fill('DATA'),
      ...Array(3).fill('PRIVATE_KEY'),
      ...Array(3).fill('PUBLIC_KEY'),
      'SECRET_KEY',
    ]);
    expect(
      report.objects
        .filter(({ class: kind }) => kind === 'DATA')
        .every(({ attributes }) => attributes['PRIVATE']),
    ).toBe(true);
  });

  it('changes nothing, and says what is missing instead of failing', () => {
    const report = inspectToken(hsm.config('empty'));
    expect(report.objects).toEqual([]);
    expect(report.keys[NODE_KEYS.identity.label]).toEqual({
      problem: expect.stringContaining('a key is missing'),
    });
    expect(report.counters).toHaveProperty('problem');
    expect(inspectToken(hsm.config('node')).counters).toHaveProperty('found.sequence', 0n);
  });

  it('tries operations that a token should forbid: SoftHSM forbids all except deriving a readable value from the sealing key', () => {
    const { misuse } = inspectToken(hsm.config('node'));
    expect(misuse.length).toBeGreaterThan(20);
    const having = (wanted: string) =>
      misuse.flatMap(({ attempt, result }) => (result === wanted ? attempt : []));
    expect(having('allowed')).toEqual(['derive a readable value with the sealing key']);
    expect(having('not-tried')).toEqual([
      'sign with the identity key by another mechanism',
      'sign with the tls key by another mechanism',
    ]);
    expect(inspectToken(hsm.config('node')).objects).toHaveLength(12);
  });
});

describe('making keys in a token', () => {
  it('never replaces a key or a store', () => {
    expect(() => createNodeKeys(hsm.config('node'))).toThrow(/already has an object of this label/);
    const creation = openCreation(hsm.config('node'));
    expect(() => creation.createPages(4)).toThrow(/already has a counter bank/);
    creation.close();
  });

  it.each(['p256-sign', 'ed25519'] as const)(
    'gives a %s key for a ceremony, which then signs',
    async (kind) => {
      const spec = { label: `holdfast-${kind}`, kind };
      const creation = openCreation(hsm.config('witness'));
      creation.createKey(spec);
      const { publicKey } = creation.readBack(spec);
      creation.close();
      const signer = await openSigner(hsm.config('witness'), spec);
      expect(signer.publicKey).toEqual(publicKey);
      expect(await signer.sign(new Uint8Array(100))).toHaveLength(64);
      await signer.close();
    },
  );
});
