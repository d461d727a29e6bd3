/** Pins the formats of the printed key and of the account's objects in the storage. Never regenerate the golden file. */
import { expect, test } from 'vitest';
import { Secret } from '#protocol/base';
import * as objects from '../../../../src/client/history/format/key-objects.ts';
import { printedKeyOf } from '../../../../src/client/index.ts';
import golden from './key-objects.golden.json' with { type: 'json' };

const epoch = objects.epochOf(golden.key);
const parsed = (name: string) => objects.parseName(name) ?? expect.unreachable();

test('the printed key and the markers keep their forms', () => {
  expect(printedKeyOf(golden.key)).toBe(golden.printedKey);
  expect([objects.newName(epoch, 'replaced'), objects.newName(epoch, 'off')]).toEqual(golden.markers);
});

test('a record opens only under its own name, whose tag serves no other kind', () => {
  const { name, base64 } = golden.record;
  const bytes = Buffer.from(base64, 'base64');
  const record = { earlier: ['08'.repeat(32)], abandoned: ['09'.repeat(8)] };
  expect([bytes.length, objects.openRecord(epoch, name, bytes)]).toEqual([1024, record]);
  expect(objects.openRecord(epoch, objects.newName(epoch, 'key'), bytes)).toBeUndefined();
  expect(objects.isAuthentic(epoch, parsed(name))).toBe(true);
  for (const kind of ['fleet', 'replaced', 'off', 'passkey'])
    expect(objects.isAuthentic(epoch, parsed(name.replace('.key.', `.${kind}.`)))).toBe(false);
});

test('a passkey gives no key that has not made its name', () => {
  const { name } = golden.passkey;
  const prfValue = new Secret(new Uint8Array(32));
  const given = { relyingParty: 'a.example', credentialId: new Uint8Array(8), prfValue, label: 'Laptop' };
  const passkey = objects.parsePasskey(objects.sealPasskey('0a'.repeat(32), name, given));
  expect(objects.unwrapKey(parsed(name), passkey ?? expect.unreachable(), prfValue)).toBeUndefined();
});

test('a passkey opens only with its value, its name and all its members', () => {
  const { name, text } = golden.passkey;
  const passkey = objects.parsePasskey(Buffer.from(text)) ?? expect.unreachable();
  const unwrap = (at: string, byte: number) =>
    objects.unwrapKey(parsed(at), passkey, new Secret(new Uint8Array(32).fill(byte)));
  expect([unwrap(name, 2), objects.openLabel(epoch, name, passkey)]).toEqual([golden.key, 'Laptop']);
  expect([unwrap(name, 3), unwrap(objects.newName(epoch, 'passkey'), 2)]).toEqual([undefined, undefined]);
  for (const member of Object.keys(passkey))
    expect(objects.openLabel(epoch, name, { ...passkey, [member]: 'AAAA' })).toBeUndefined();
});
