/** Tests a history on React Native's engine, which has neither WebCrypto nor streams. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { Primitives } from '../../../src/client/history.ts';
import { primitives } from '../embedded/native.ts';
import { HAS_HERMES, runOnHermes } from '../react-native/hermes.ts';

it.runIf(HAS_HERMES)(
  'a history backs up, prunes, checks and restores on Hermes, with native primitives',
  async () => {
    const primitive = (name: keyof Primitives, ...given: (string | number)[]): string => {
      const decoded = given.map((one) => (typeof one === 'number' ? one : Buffer.from(one, 'base64url')));
      return Buffer.from(Reflect.apply(primitives[name]!, undefined, decoded)).toString('base64url');
    };
    const result = await runOnHermes(join(import.meta.dirname, 'hermes-program.ts'), { primitive });
    expect(result).toEqual({ without: 'configuration', removed: 1, intact: 1, sum: 63_000 });
  },
);
