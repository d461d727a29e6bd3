/**
 * Tests that the key store on expo-secure-store never returns a partial record, and never hides a stored one.
 */
import { expect, it } from 'vitest';
import { secureKeyStore } from '../../../src/client/platforms/react-native/secure-store.ts';
import { Dice } from '../../client/history/network.ts';
import { SecureStore } from './expo-secure-store.ts';

const NAME = 'holdfast.keys.0a';

it.each([1, 2, 3])(
  '`secureKeyStore` holds the old or the new record after a failure at any step (seed %i)',
  async (seed) => {
    const dice = new Dice(seed);
    const expo = new SecureStore();
    const store = secureKeyStore(expo);
    let last: string | null | undefined = null;
    let failures = 0;
    for (let step = 0; step < 200; step += 1) {
      const text = `${step}🙂é`.repeat(dice.below(dice.oneIn(3) ? 3000 : 200));
      let callsLeft = dice.below(40);
      expo.onCall = () => {
        if (callsLeft === 0 && dice.oneIn(3)) expo.isDiskFull = true;
        if (callsLeft-- <= 0 && !expo.isDiskFull) throw new Error('killed');
      };
      const isSaved = await Promise.resolve(store.setItem(NAME, text)).then(
        () => true,
        () => false,
      );
      Object.assign(expo, { onCall: () => undefined, isDiskFull: false }).restart();
      const found = await store.getItem(NAME);
      expect(isSaved ? [text] : [text, last]).toContain(found);
      // No unused part may remain, or a key could stay behind after a sign-out.
      const parts = Math.ceil([...text].length / 500);
      if (isSaved) expect(expo.disk.size).toBe(parts > 1 ? 1 + parts : 1);
      else failures += 1;
      last = found;
    }
    expect(failures).toBeGreaterThan(20);
    expect(failures).toBeLessThan(180);
  },
);

it('`secureKeyStore` returns complete records to reads that overlap writes', async () => {
  const expo = new SecureStore();
  const texts = ['a', 'b', 'c'].map((letter) => letter.repeat(5000));
  const calls = texts.flatMap((text) => [
    secureKeyStore(expo).setItem(NAME, text),
    secureKeyStore(expo).getItem(NAME),
  ]);
  expect((await Promise.all(calls)).filter(Boolean)).toEqual(texts);
});

it('`secureKeyStore` throws while the phone is locked or a part is missing, and can overwrite such a record', async () => {
  const expo = new SecureStore();
  const store = secureKeyStore(expo);
  await store.setItem(NAME, 'x'.repeat(5000));
  expo.onCall = () => {
    throw new Error('User interaction is not allowed');
  };
  await expect(store.getItem(NAME)).rejects.toThrow('not allowed');
  expo.onCall = () => undefined;
  expo.memory.delete(`holdfast-${NAME}.a.3`);
  await expect(store.getItem(NAME)).rejects.toMatchObject({ code: 'device-storage-damaged' });
  await store.setItem(NAME, 'new');
  expect(await store.getItem(NAME)).toBe('new');
});

it('`secureKeyStore` can overwrite a record whose parts no longer decrypt', async () => {
  const expo = new SecureStore();
  const store = secureKeyStore(expo);
  for (const text of ['first', 'x'.repeat(5000)]) await store.setItem(NAME, text);
  expo.spoil();
  await expect(store.getItem(NAME)).rejects.toThrow('decrypt');
  await store.setItem(NAME, 'new');
  expect([await store.getItem(NAME), expo.disk.size]).toEqual(['new', 1]);
});
