/** Copies of shares from one real token to the next, and what a copy must not open. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openToken, type Token } from '../../../src/hsm/pkcs11/token.ts';
import { checkHsm } from '../../../src/hsm/provisioning/check/index.ts';
import { createNodeKeys } from '../../../src/hsm/provisioning/creation.ts';
import { type Id, utf8 } from '../../../src/protocol/base/bytes.ts';
import { decodePoint, encodePoint, multiply } from '../../../src/protocol/oprf/point.ts';
import { decodeScalar, invertScalar, multiplyScalars } from '../../../src/protocol/oprf/scalar.ts';
import { type Copy, copyScalar } from '../../../src/protocol/registration/copy.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import { ran } from '../../cli/holdfast.ts';
import { makeHsm } from './faults/hsm.ts';
import { CONTEXT, sealFor } from './sealed.ts';
import { makeSoftHsm, PIN, SOFTHSM } from './softhsm.ts';

const hsm = makeSoftHsm(['first', 'second', 'third', 'limited']);
const tokens: Token[] = [];
const on = (label: string, module = SOFTHSM) => ({ ...hsm.config(label), module });
const noKwpWrap = makeHsm(hsm.folder, 'onlyCbcWrap');

beforeAll(async () => {
  const configs = [
    on('first', makeHsm(hsm.folder, 'onlyX963')),
    on('second'),
    on('third'),
    on('limited', noKwpWrap),
  ];
  for (const config of configs) createNodeKeys({ ...config, pages: 2 });
  for (const config of configs) tokens.push(await openToken({ ...config, workers: 1 }));
});

afterAll(async () => {
  for (const token of tokens) await token.close();
  hsm.remove();
});

const named = (name: string): Id => hash(utf8(name));
const between = (from: Token, to: Token) => ({
  node: named('node'),
  digest: named('digest'),
  from: from.sealingKey,
  to: to.sealingKey,
});

async function copied() {
  const [first, second, third] = tokens as [Token, Token, Token];
  const share = { ...sealFor(first, 42n, 'x963'), context: CONTEXT };
  const copy = { ...between(first, second), wrapped: (await first.copy(share, between(first, second)))! };
  const opensAt = (token: Token, through?: Copy) =>
    token.open(share.sealed, CONTEXT, share.publicShare, through);
  return { first, second, third, share, copy, opensAt };
}

it('a share that is copied through two replacement HSM tokens evaluates the same, although they lack its encryption suite', async () => {
  const { first, second, third, share, copy, opensAt } = await copied();
  expect([await opensAt(second), await opensAt(second, copy)]).toEqual([false, true]);
  const next = between(second, third);
  const onward = { ...next, wrapped: (await second.copy({ ...share, copy }, next))! };
  const element = Uint8Array.of(...first.identityKey, ...first.tlsKey);
  expect(await third.evaluate(share.sealed, CONTEXT, element, onward)).toEqual(
    await first.evaluate(share.sealed, CONTEXT, element),
  );
});

it('a share copy cannot be decrypted for another token, node or registration, even if its `from` point is scaled to fit', async () => {
  const { second, third, copy, opensAt } = await copied();
  const moved = { ...copy, digest: named('the registration of a thief') };
  const ratio = multiplyScalars(
    decodeScalar(copyScalar(copy)),
    invertScalar(decodeScalar(copyScalar(moved))),
  );
  const from = encodePoint(multiply(decodePoint(copy.from), ratio));
  const offCurve = Uint8Array.of(2, ...new Uint8Array(31), 1);
  expect(await opensAt(third, copy)).toBe(false);
  for (const wrong of [
    moved,
    { ...moved, from },
    { ...copy, node: named('other') },
    { ...copy, from: offCurve },
  ])
    expect(await opensAt(second, wrong)).toBe(false);
});

it('a share that cannot be decrypted is not copied', async () => {
  const { first, second, share } = await copied();
  expect(await first.copy({ ...share, context: new Uint8Array(32) }, between(first, second))).toBeUndefined();
});

it('a token that cannot wrap keys names the failed call, and still decrypts shares', async () => {
  const [first, , , limited] = tokens as [Token, Token, Token, Token];
  const share = { ...sealFor(limited, 42n), context: CONTEXT };
  const refusal = {
    code: 'token-unsuitable',
    message: expect.stringMatching(/^the token cannot copy shares for a spare: C_WrapKey answers CKR_/),
  };
  for (let i = 0; i < 3; i += 1)
    await expect(limited.copy(share, between(limited, first))).rejects.toMatchObject(refusal);
  expect([limited.state, limited.failing]).toEqual(['up', undefined]);
  expect(await limited.open(share.sealed, CONTEXT, share.publicShare)).toBe(true);
  // The check ends every session of the token.
  await limited.close();
  const { trials, verdict } = await checkHsm(on('limited', noKwpWrap));
  expect(trials).toContainEqual({
    what: 'copies for a spare',
    needed: false,
    works: false,
    found: refusal.message,
  });
  expect(verdict.words).toContain('can neither have a spare nor be one');
});

it.for([undefined, 'luna'] as const)("SoftHSM's share copies (as %s) match OpenSSL's", async (name) => {
  const module = name === undefined ? SOFTHSM : makeHsm(hsm.folder, name);
  const trial = [
    join(import.meta.dirname, 'copy-program.ts'),
    JSON.stringify({ module, label: 'third', pin: PIN }),
  ];
  const { code, out, err } = await ran(process.execPath, trial);
  expect({ code, out }, err).toEqual({ code: 0, out: expect.stringMatching(/^(aes-cbc|x963)/) });
});
