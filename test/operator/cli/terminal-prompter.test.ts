/**
 * A slip at the keyboard costs one answer, and does not interrupt a ceremony
 * (src/operator/cli/ceremony/terminal-prompter.ts).
 */
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { Share } from '../../../src/hsm/pin/shares.ts';
import { readCards } from '../../../src/operator/ceremony/cards/print.ts';
import { identityOn, makeRoleCard } from '../../../src/operator/ceremony/cards/role-card.ts';
import { codeOf, splitPin } from '../../../src/operator/ceremony/cards/split.ts';
import { LineReader } from '../../../src/operator/cli/ceremony/line-reader.ts';
import { TerminalPrompter } from '../../../src/operator/cli/ceremony/terminal-prompter.ts';
import { signerFromPem } from '../../../src/operator/signer.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-terminal-room-'));
afterAll(() => rmSync(folder, { recursive: true }));

function signer(name: string) {
  const pem = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }) as string;
  writeFileSync(join(folder, name), pem);
  return { name, key: signerFromPem(pem).key };
}

const people = {
  operator: signer('Ada'),
  observers: [signer('Bea')],
  custodians: [{ name: 'Eve', tokens: ['a', 'b'] }],
};

function answering(...answers: string[]): TerminalPrompter {
  const asker = new LineReader();
  asker.ask = async () => answers.shift() ?? expect.fail('more was asked');
  return new TerminalPrompter(asker, people, new Map());
}

it("a signer is asked again after a wrong path, and after somebody else's key", async () => {
  const room = answering(...['Adda', 'Bea', 'Ada'].map((name) => join(folder, name)));
  expect((await room.signer({ role: 'operator', name: 'Ada' })).key).toBe(people.operator.key);
});

it('a custodian types only the cards of their own tokens, and retypes only a wrong name or card', async () => {
  const wanted = ['a', 'b', 'c'].map((token) => ({ ceremony: 'spring', token, pin: 'user' as const }));
  const splittings = await Promise.all(
    wanted.map((one) => splitPin(new Secret('x'.repeat(24)), one, ['Eve', 'Fay'], 2, systemRandom)),
  );
  const [a = '', b = ''] = splittings.map(([share]) => codeOf(share!));
  const taken: Share[] = [];
  await answering('type', 'Eva', 'type', 'Eve', a, a, b).collectCards([], 2, wanted, async (text) => {
    taken.push(...readCards(text));
  });
  expect(taken.map(codeOf)).toEqual([a, b]);
});

it('another custodian can step in after three wrong cards', async () => {
  const wanted = ['a', 'b'].map((token) => ({ ceremony: 'spring', token, pin: 'user' as const }));
  const [[ofA], [ofB]] = (await Promise.all(
    wanted.map((one) => splitPin(new Secret('x'.repeat(24)), one, ['Eve', 'Fay'], 2, systemRandom)),
  )) as [Share[], Share[]];
  const [a, b] = [codeOf(ofA!), codeOf(ofB!)];
  const taken: Share[] = [];
  await answering('type', 'Eve', a, a, a, a, 'type', 'Eve', a, b).collectCards(
    [],
    2,
    wanted,
    async (text) => {
      taken.push(...readCards(text));
    },
  );
  expect(taken.map(codeOf)).toEqual([a, b]);
});

it("a role's card is accepted as its rows or as a file's path, also after a typing error", async () => {
  const card = makeRoleCard('spring', 'nodes', 'Eve', systemRandom).reveal();
  const rows = [...card.matchAll(/ \d\. (.*)$/gm)].map(([, row = '']) => row);
  const path = join(folder, 'eve.cards');
  writeFileSync(path, card);
  const wanted = [{ ceremony: 'spring', token: 'a', pin: 'user' as const }];
  for (const answers of [
    rows,
    ['show', ...rows],
    [`${path}x`, path],
    ['slip', ...rows],
    ['type', 'Eve', ...rows],
  ]) {
    let taken = '';
    const accept = async (text: string) => {
      taken = text;
    };
    await answering(...answers).collectCards([], 2, wanted, accept, true);
    expect(identityOn(taken)?.reveal()).toBe(identityOn(card)?.reveal());
  }
});
