/** litewitness cosigns our running log as a cosigner. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { verifyP256 } from '../../../src/protocol/registration/unlock.ts';
import { inclusionProof } from '../../../src/protocol/tlog/merkle-tree.ts';
import { formatProof } from '../../../src/protocol/tlog/proof.ts';
import { makeBundle } from '../../../src/protocol/trust/bundle.ts';
import { verifyBundle } from '../../../src/protocol/trust/verify.ts';
import { Litewitness, STARTS_MS } from './litewitness.ts';
import { TestLog } from './running-log.ts';

describe('litewitness', () => {
  let at: TestLog;
  let lite: Litewitness;
  let root = '';

  beforeAll(async () => {
    at = await TestLog.make();
    // It takes the place of our own cosigner.
    await at.third.stop();
    lite = new Litewitness(at.site.path('lite'), 'lite.example/w', new URL(at.third.url).host);
    await lite.setUp(at.vkeys.log.text);
    await lite.start();
    at.askOnly({ vkey: lite.vkey, url: lite.url });
    root = at.rotate({ cosigners: [lite.vkey] });
    await at.startKeeper();
  }, STARTS_MS);
  afterAll(async () => {
    await lite?.close();
    await at?.close();
  });

  /** @returns the checks that a client finds failed after one more entry */
  async function failedAfterEntry(): Promise<string[]> {
    const { text } = await at.admit();
    await at.countersign();
    const { size, read } = at.world.tree;
    const proof = formatProof({
      index: size - 1,
      hashes: await inclusionProof(size - 1, size, read),
      checkpoint: await at.checkpoint(),
    });
    const { checks } = verifyBundle(makeBundle({ entry: text, proof, roots: [root] }).line, {
      roots: at.roots,
      policy: { minCosigners: 1, allowSimulated: true },
      nowMs: Date.now(),
      purpose: { kind: 'register' },
      verify: verifyP256,
    });
    return checks.filter(({ result }) => result === 'failed').map(({ name }) => name);
  }

  it(
    'cosigns our log as it grows and after it restarts, and a client needs and accepts these cosignatures',
    async () => {
      for (let size = 1; size <= 5; size += 1)
        expect(await failedAfterEntry(), at.keeper.output()).toEqual([]);
      // The log forgets which size its cosigner has, and learns it from the answer 409.
      await at.keeper.stop();
      await at.startKeeper();
      expect(await failedAfterEntry(), at.keeper.output()).toEqual([]);
      await lite.stop();
      expect(await failedAfterEntry()).toEqual(['third-parties']);
    },
    STARTS_MS,
  );
});
