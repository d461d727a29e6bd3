/**
 * Bodies survive the way to JSON and back, match their golden file, and are refused when a value is out of
 * bounds.
 */
import { describe, expect, test } from 'vitest';
import { toBase64url } from '../../../src/protocol/base/bytes.ts';
import { envelope, errorBody, type RequestOf, requests } from '../../../src/protocol/codec/client-api.ts';
import { decodeJson, encodeJson } from '../../../src/protocol/codec/json.ts';
import { peerOperations } from '../../../src/protocol/codec/peer-api.ts';
import { encodePoint, GENERATOR } from '../../../src/protocol/oprf/point.ts';
import { PASSCODE } from '../../../src/protocol/registration/slot.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import { refused } from '../../refusal.ts';

const point = encodePoint(GENERATOR);
const node = hash(Uint8Array.of(1));
const statement = { bytes: Uint8Array.of(1, 2, 3), signature: new Uint8Array(64).fill(7) };
const proof = {
  activeRegistration: {
    registration: Uint8Array.of(9, 9),
    votes: [statement, statement],
    activation: statement,
  },
  attempt: { votes: [statement] },
  confirmation: { confirm: statement, votes: [statement] },
  lock: [statement],
  cancels: [{ by: { tenant: 'example', account: node, method: PASSCODE }, cancel: statement }],
};
const attempt: RequestOf<'attempt'> = {
  method: PASSCODE,
  clientKey: point,
  request: statement,
  element: new Uint8Array(162).fill(3),
};
const reply = {
  said: [{ node, signed: statement }],
  refused: [
    {
      node,
      refusal: { refused: 'locked' as const, message: 'all guesses are used up', evidence: { tried: 10 } },
    },
  ],
  votes: [statement],
  activeRegistration: proof.activeRegistration,
};
const page = { changes: [{ cursor: 3, slot: node, proof }], next: 3, head: 4 };

test('the JSON of each client API body matches the golden file', async () => {
  const json = {
    attempt: encodeJson(requests.attempt, attempt),
    reply: encodeJson(envelope, reply),
    changes: encodeJson(peerOperations.changes.reply, page),
    ask: encodeJson(peerOperations.ask.request, { op: 'lock', place: proof.cancels[0]!.by }),
  };
  await expect(`${JSON.stringify(json, undefined, 2)}\n`).toMatchFileSnapshot('golden/bodies.golden.json');
});

test('a body that is encoded decodes to the same values', () => {
  const around = <T>(schema: Parameters<typeof decodeJson<T>>[0], value: T) =>
    decodeJson(schema, JSON.parse(JSON.stringify(encodeJson(schema, value))), 'body');
  expect(around(requests.attempt, attempt)).toEqual(attempt);
  expect(around(envelope, reply)).toEqual(reply);
  expect(around(peerOperations.changes.reply, page)).toEqual(page);
});

test('a refusal with an error code of a later release counts as a refusal, and the rest of the response is still read', () => {
  const json = encodeJson(envelope, reply) as { refused: object[] };
  const evidence = { tried: 3 };
  const later = {
    node,
    refused: 'moon-phase',
    message: 'not tonight',
    evidence,
    statement: { signed: 'AQ', signature: 'A'.repeat(86) },
  };
  const decoded = decodeJson(
    envelope,
    { ...json, refused: [...json.refused, later] },
    'body',
  ) as typeof reply;
  expect(decoded.said).toEqual(reply.said);
  expect(decoded.refused[0]).toEqual(reply.refused[0]);
  expect(decoded.refused[1]).toMatchObject({
    refusal: {
      refused: 'unrecognised',
      message: 'not tonight',
      evidence: { tried: 3, code: 'moon-phase' },
      statement: { bytes: Uint8Array.of(1) },
    },
  });
  const { node: _, ...alone } = later;
  expect(decodeJson(peerOperations.ask.reply, alone, 'reply')).toMatchObject({ refused: 'unrecognised' });
  const error = { code: 'moon-phase', message: 'not tonight', evidence, next: 'wait' };
  expect(decodeJson(errorBody, { error }, 'error')).toMatchObject({
    error: { code: 'unrecognised', message: 'not tonight' },
  });
  for (const name of ['__proto__', 'toString', 'Moon', '']) {
    expect(() => decodeJson(errorBody, { error: { ...error, code: name } }, 'error')).toThrow();
  }
  expect(decodeJson(errorBody, { error: { ...error, code: 'constructor' } }, 'error')).toMatchObject({
    error: { code: 'unrecognised' },
  });
});

test('unknown JSON members that a later release adds to a response are ignored', () => {
  const json = encodeJson(envelope, reply) as { refused: object[] };
  const later = {
    ...json,
    refused: json.refused.map((one) => ({ ...one, mood: 'bad' })),
    weather: { rain: true },
  };
  expect(decodeJson(envelope, later, 'body')).toEqual(reply);
  const error = { code: 'locked', message: 'no', evidence: {}, next: 'wait' };
  expect(decodeJson(errorBody, { error: { ...error, mood: 'bad' }, weather: 'rain' }, 'error')).toEqual({
    error,
  });
});

describe('a client API body is refused as malformed', () => {
  const json = () => encodeJson(requests.attempt, attempt) as Record<string, unknown>;
  const decoding = (change: Record<string, unknown>) => () =>
    decodeJson(requests.attempt, { ...json(), ...change }, 'body');

  test('only after a change: the unchanged sample body is accepted', () => {
    expect(decoding({})).not.toThrow();
  });

  test.each([
    ['the identity as an element', { element: toBase64url(new Uint8Array(33)) }],
    ['an uncompressed element', { element: toBase64url(new Uint8Array(65).fill(4)) }],
    ['a short element', { element: toBase64url(point.subarray(1)) }],
    ['another spelling of base64url', { element: `${toBase64url(point)}=` }],
    ['a hybrid element', { element: toBase64url(Uint8Array.from([6, ...point.subarray(1)])) }],
    ['an unknown member', { extra: 1 }],
    [
      'a statement that is too long',
      { request: { signed: toBase64url(new Uint8Array(1025)), signature: toBase64url(new Uint8Array(64)) } },
    ],
    ['an unknown recovery method', { way: { kind: 'fingerprint', name: '' } }],
    ['a missing statement', { request: undefined }],
  ])('with %s', (_, change) => {
    expect(decoding(change)).toThrow(refused('malformed'));
  });

  test('with an invalid JSON member, and the message names the member but quotes no value', () => {
    expect(decoding({ element: 'secret-secret' })).toThrow(/^body: element: /);
    expect(decoding({ element: 'secret-secret' })).not.toThrow(/secret/);
  });

  test('with more statements than a fleet has nodes', () => {
    const many = {
      ...(encodeJson(envelope, reply) as object),
      said: Array.from({ length: 8 }, () => ({ node })),
    };
    expect(() => decodeJson(envelope, many, 'reply')).toThrow(/said/);
  });

  test('with an invalid code', () => {
    const error = { code: 'non sense', message: '', evidence: {}, next: '' };
    expect(() => decodeJson(errorBody, { error }, 'reply')).toThrow(/error.code/);
  });
});
