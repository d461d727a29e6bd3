/** A custodian types the code on a card (src/operator/cli/ceremony/card-code.ts). */
import { beforeEach, expect, it } from 'vitest';
import { codeOn } from '../../../src/hsm/pin/card.ts';
import { cardOf } from '../../../src/operator/ceremony/cards/print.ts';
import { splitPin } from '../../../src/operator/ceremony/cards/split.ts';
import { readCardCode } from '../../../src/operator/cli/ceremony/card-code.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';

let code: string;
let rows: string[];
const asked: { readonly row: string; readonly hidden: boolean }[] = [];

beforeEach(async () => {
  const entrusted = { ceremony: 'spring fleet', token: 'node-1', pin: 'user' } as const;
  const [share] = await splitPin(new Secret('x'.repeat(24)), entrusted, ['Ada', 'Ben'], 2, systemRandom);
  const card = cardOf(share!).reveal();
  code = codeOn(card);
  rows = [...card.matchAll(/\d\. ([a-z0-9 ]+)$/gm)].map(([, row]) => row!);
  asked.length = 0;
});

async function typing(...answers: string[]): Promise<string> {
  const ask = async (prompt: string, hidden = false) => {
    asked.push({ row: prompt.trim(), hidden });
    return answers.shift() ?? expect.fail('more was asked');
  };
  return (await readCardCode({ ask })).reveal();
}

it("a custodian types a card's code row by row, without echo", async () => {
  expect(await typing(...rows)).toBe(code);
  expect(asked).toHaveLength(5);
  expect(asked.every(({ hidden }) => hidden)).toBe(true);
});

it('a custodian retypes only a row of the card that has a mistake, or that belongs to another prompt', async () => {
  const [first = '', second = '', ...others] = rows;
  const mistyped = second.replace(/.$/, (letter) => (letter === 'q' ? 'p' : 'q'));
  expect(await typing(first, mistyped, second.toUpperCase(), 'yes', ...others)).toBe(code);
  expect(asked.map(({ row }) => row)).toEqual([
    'Row 1>',
    'Row 2>',
    'Row 2>',
    'Row 3>',
    'Row 3>',
    'Row 4>',
    'Row 5>',
  ]);
});

it('a custodian may type several rows in one answer, and goes on from a row that is mistyped', async () => {
  expect(await typing(rows.map((row, i) => `${i + 1}. ${row}`).join(' '))).toBe(code);
  const mistyped = rows.with(
    2,
    rows[2]!.replace(/.$/, (letter) => (letter === 'q' ? 'p' : 'q')),
  );
  expect(await typing(mistyped.join(''), rows.slice(2).join(' '))).toBe(code);
  expect(asked.map(({ row }) => row)).toEqual(['Row 1>', 'Row 1>', 'Row 3>']);
});

it('a custodian can ask to see the code while typing it', async () => {
  const [first = '', ...others] = rows;
  await typing(first, 'show', ...others);
  expect(asked.map(({ hidden }) => hidden)).toEqual([true, true, false, false, false, false]);
});

it("a custodian can scan the card's QR code instead of typing", async () => {
  const scan = `HFS1${code.toUpperCase()}`;
  expect(await typing(scan)).toBe(scan);
});
