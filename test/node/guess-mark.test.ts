import { createHmac } from 'node:crypto';
import { expect, it, vi } from 'vitest';
import { guessMarks } from '../../src/node/guess-mark.ts';
import { utf8 } from '../../src/protocol/base/bytes.ts';
import { hash } from '../../src/protocol/statements/signed.ts';

const [one, other] = [hash(utf8('one')), hash(utf8('other'))];
const tagOf = (secret: string) => async (bytes: Uint8Array) => createHmac('sha256', secret).update(bytes).digest();

it('a mark depends on slot, element and token, and is the same after a restart', async () => {
  const markOf = guessMarks(tagOf('token'));
  const marks = [markOf(one, one), markOf(one, other), markOf(other, one), guessMarks(tagOf('another token'))(one, one)];
  expect(new Set(await Promise.all(marks)).size).toBe(4);
  expect(await guessMarks(tagOf('token'))(one, one)).toBe(await marks[0]);
});

it('a node asks its token for the key of marks until it has got it once', async () => {
  const tag = vi.fn(tagOf('token')).mockRejectedValueOnce(new Error('the token is away'));
  const markOf = guessMarks(tag);
  await expect(markOf(one, one)).rejects.toThrow('away');
  for (const element of [one, other]) await markOf(one, element);
  expect(tag).toHaveBeenCalledTimes(2);
});
