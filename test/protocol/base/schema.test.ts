/** What the schemas add to valibot: stricter forms, messages without values, and the way back to JSON. */
import { expect, test } from 'vitest';
import * as v from '../../../src/protocol/base/schema.ts';
import { encodeJson, encodeText } from '../../../src/protocol/codec/json.ts';
import { peerOperations } from '../../../src/protocol/codec/peer-api.ts';
import { binary } from '../../../src/protocol/codec/values.ts';
import { refused } from '../../refusal.ts';

const SECRET = 'hunter2';
const names = v.record(v.string(), v.int());

test.each<readonly [string, v.Schema, unknown]>([
  ['expected object, received array', v.strictObject({}), []],
  ['expected object, received array', v.object({}), []],
  ['expected object, received array', v.looseObject({}), []],
  ['expected object, received array', names, [1]],
  ['expected object, received null', names, null],
  ['Invalid key: expected none of', names, { constructor: SECRET }],
  ['Invalid key: expected none of', names, JSON.parse('{"__proto__":1}')],
  [
    'it.0.a: Invalid input: expected number, received string',
    v.array(v.object({ a: v.int() })),
    [{ a: SECRET }],
  ],
  ['it.a: Invalid input: expected this member', v.strictObject({ a: v.int() }), {}],
  ['it: Unrecognized key: "b"', v.strictObject({}), { b: SECRET }],
  ['expected a finite one', v.number(), JSON.parse('1e999')],
  ['expected an integer', v.int(), 1.5],
  ['Too big: expected number to be <=9007199254740991', v.int(), 2 ** 53],
  ['Too small: expected number to be >=1', v.int(1), 0],
  ['Too big: expected string to have <=3 characters', v.text(3), SECRET],
  ['Too small: expected string to have 9 characters', v.pipe(v.string(), v.length(9)), SECRET],
  ['Too small: expected array to have >=1 items', v.pipe(v.array(v.int()), v.minLength(1)), []],
  ['expected ("a" | "b")', v.picklist(['a', 'b']), SECRET],
  ['must match pattern /^a$/', v.pipe(v.string(), v.regex(/^a$/)), SECRET],
  ['none of the allowed forms', v.union([v.int(), v.boolean()]), SECRET],
  ['Invalid URL', v.url(), SECRET],
  ['Invalid ISO datetime', v.isoTime(), '2030-02-30T12:00:00Z'],
  ['Invalid ISO datetime', v.isoTime(), '2030-01-31T12:00:00.000Z'],
  ['Invalid ISO datetime', v.isoTime(), '+012030-01-31T12:00:00Z'],
])('a schema error says what was expected, and does not quote the value: %s', (message, schema, it) => {
  const decode = () => v.decodeJson(v.strictObject({ it: schema }), { it }, 'the body');
  expect(decode).toThrow(refused('malformed', message));
  expect(decode).not.toThrow(SECRET);
});

test('a string schema measures length in code points, and a URL schema strips the white space that parsers skip', () => {
  expect(v.parse(v.text(2), '🔑🔑')).toBe('🔑🔑');
  expect(v.parse(v.url(), ' https://a.exam\nple ')).toBe('https://a.example');
});

test('encoding refuses a value that does not match its schema, and omits unknown JSON members', () => {
  const schema = v.strictObject({ key: binary(2) });
  expect(() => encodeJson(schema, { key: new Uint8Array(3) })).toThrow(
    /does not match its own schema: key: Too big/,
  );
  const more = { key: new Uint8Array(2), secret: SECRET };
  expect(() => encodeText(schema, more)).toThrow(/does not match its own schema: secret/);
});

test('a peer’s statement, refusal or `true` reply decodes to the value that was encoded', () => {
  const signed = { bytes: Uint8Array.of(1), signature: Uint8Array.of(2) };
  const refusal = { refused: 'locked', message: 'no', statement: signed } as const;
  const around = <T>(schema: v.Schema<T>, value: T) => v.parse(schema, JSON.parse(encodeText(schema, value)));
  for (const reply of [signed, { ...signed, memory: [signed] }, refusal])
    expect(around(peerOperations.ask.reply, reply)).toEqual(reply);
  for (const reply of [true, refusal] as const)
    expect(around(peerOperations.cancel.reply, reply)).toEqual(reply);
});

test('a variant schema parses each option, and its error names the invalid field or discriminator', () => {
  const shape = v.variant('kind', [
    v.strictObject({ kind: v.literal('a'), size: v.int() }),
    v.strictObject({ kind: v.literal('b') }),
    v.strictObject({ kind: v.picklist(['c', 'd']) }),
  ]);
  const read = (json: unknown) => () => v.parse(shape, json);
  for (const json of [{ kind: 'a', size: 1 }, { kind: 'b' }, { kind: 'd' }])
    expect(read(json)()).toEqual(json);
  expect(read({ kind: 'a', size: '1' })).toThrow('size: Invalid input: expected number');
  expect(read({ kind: 'constructor' })).toThrow(/^kind: Invalid input: expected/);
  for (const json of [{}, null, 'a', []]) expect(read(json)).toThrow(SyntaxError);
});
