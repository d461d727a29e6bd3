/** An app of React Native that makes every call of a history. It runs inside Hermes. */
import { memoryStorage, openHistory } from '../../../src/client/history.ts';
import { fromBase64url, toBase64url } from '../../../src/protocol/base/bytes.ts';
import { native } from '../react-native/globals.ts';

const bridged =
  (name: string) =>
  async (...given: (Uint8Array | number)[]): Promise<Uint8Array> =>
    fromBase64url(
      await native(
        'primitive',
        name,
        ...given.map((one) => (typeof one === 'number' ? one : toBase64url(one))),
      ),
    );

async function main(): Promise<object> {
  const options = { storage: memoryStorage(), key: '01'.repeat(32) };
  const without = await openHistory(options)
    .list()
    .catch(({ code }) => code);
  const names = ['hmac', 'encrypt', 'decrypt', 'deflate', 'inflate'];
  const history = openHistory({
    ...options,
    primitives: Object.fromEntries(names.map((name) => [name, bridged(name)])),
  });
  const item = { name: 'é', inPlace: true, data: () => [new Uint8Array(9000).fill(7)] };
  const marks = ['the first of two marks', 'the second of two marks'];
  await history.backup([item], { marks: marks.slice(0, 1) });
  await history.backup([item], { marks });
  const { removed } = await history.prune({ keep: 1 });
  const { intact } = await history.check({ budgetBytes: (await history.usage()).bytes });
  let sum = 0;
  await (await history.open()).restore(async (_, pieces) => {
    for await (const piece of pieces) for (const byte of piece) sum += byte;
  });
  return { without, removed: removed.length, intact: intact.length, sum };
}

void main().then(
  (result) => native('end', result),
  (error: Error) => native('end', { error: `${error.stack}` }),
);
