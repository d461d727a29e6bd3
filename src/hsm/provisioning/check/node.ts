/**
 * Simulates a node's use of a token, through the node's own threads and counters (token.ts): it starts, takes a
 * deposit, counts and answers guesses, and starts again.
 */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { uncompress } from '#platform/openssl';
import { fail, toHex, toId } from '#protocol/base';
import { afterActivation, afterVote, type Counters, NEW_COUNTERS } from '#protocol/votes';
import { Module } from '../../pkcs11/binding/pkcs11.ts';
import { requireSignature } from '../../pkcs11/keys/sign.ts';
import { requireVector, TEST_ELEMENT, testCall } from '../../pkcs11/shares/test-share.ts';
import { openToken, type Token, type TokenConfig } from '../../pkcs11/token.ts';
import { TEST_MESSAGE } from '../node-keys.ts';
import { type Check, type CheckResult, describeRefusal } from './result.ts';
import { withTestNode } from './test-node.ts';

const STEPS = ['start', 'deposit', 'guess', 'calls a second', 'restart'] as const;
type StepName = (typeof STEPS)[number];
const WINDOW_MS = 500;
const SLOT = toId('5a'.repeat(32));

/** Runs the steps until one fails. The token must hold no keys or counters of a node, and holds none afterwards. */
export async function checkNode(config: TokenConfig): Promise<Check[]> {
  const results = new Map<StepName, CheckResult>();
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'holdfast-check-'));
  const folder = temporary.path;
  // Pass a default folder for the counters, as a node does. Only a token without space for pages uses it.
  const node = new TestNode({ ...config, workers: 1, outside: { folder, heal: false, isDefault: true } });
  let current: StepName = 'start';
  try {
    await withTestNode(config, async () => {
      // Finalize the module. The test node runs in its own process, so the objects that this process has
      // cached would be stale afterwards.
      new Module(config.module, config.initString).finalize();
      try {
        for (current of STEPS) results.set(current, await node[current]());
      } finally {
        await node.close();
      }
    });
  } catch (error) {
    results.set(current, { works: false, found: describeRefusal(error) });
  }
  return STEPS.map((what) => ({
    what,
    needed: true,
    ...(results.get(what) ?? { works: undefined, found: 'not tried' }),
  }));
}

class TestNode {
  readonly #config: TokenConfig;
  #opened: Token | undefined;
  #counters: Counters = NEW_COUNTERS;
  #tag = '';

  constructor(config: TokenConfig) {
    this.#config = config;
  }

  get #token(): Token {
    return this.#opened ?? fail('alarm', 'the trial has not started');
  }

  async start(): Promise<CheckResult> {
    this.#opened = await openToken(this.#config);
    requireSignature(this.#token.tlsKey, TEST_MESSAGE, await this.#token.signHandshake(TEST_MESSAGE));
    return { works: true, found: "a node's keys and counters are made and opened, and its TLS key signs" };
  }

  async deposit(): Promise<CheckResult> {
    const { sealed, context, publicShare } = this.#share();
    this.#tag = toHex(await this.#token.tag(TEST_MESSAGE));
    if (!(await this.#token.open(sealed, context, publicShare)))
      fail('token-unsuitable', "a share for the node's sealing key does not open");
    await this.#commit(afterVote(this.#counters, 1));
    await this.#commit(afterActivation(this.#counters, 1));
    return { works: true, found: 'a share opens, and the votes for it are stored and signed' };
  }

  async guess(): Promise<CheckResult> {
    const { sealed, context } = this.#share();
    await this.#commit({ ...this.#counters, tried: this.#counters.tried + 1 });
    requireVector(await this.#token.evaluate(sealed, context, TEST_ELEMENT));
    return { works: true, found: 'it is counted, and then answered as RFC 9497 says' };
  }

  async 'calls a second'(): Promise<CheckResult> {
    const beganMs = performance.now();
    const callsBefore = this.#token.calls;
    const triedBefore = this.#counters.tried;
    do await this.guess();
    while (performance.now() - beganMs < WINDOW_MS);
    const rate = (count: number): number => Math.round((count * 10_000) / (performance.now() - beganMs)) / 10;
    const numbers = {
      calls: rate(this.#token.calls - callsBefore),
      guesses: rate(this.#counters.tried - triedBefore),
    };
    return {
      works: true,
      found: `${numbers.calls} commits, signatures and evaluations, one at a time: ${numbers.guesses} guesses`,
      numbers,
    };
  }

  async restart(): Promise<CheckResult> {
    await this.close();
    await this.start();
    if (!isDeepStrictEqual({ ...(await this.#token.counters.read(SLOT)) }, this.#counters))
      fail('token-unsuitable', 'counted guesses are lost');
    if (toHex(await this.#token.tag(TEST_MESSAGE)) !== this.#tag)
      fail('token-unsuitable', 'the key for tags has changed');
    await this.guess();
    return { works: true, found: 'every guess is still counted, and the next one is answered' };
  }

  async close(): Promise<void> {
    await this.#opened?.close();
    this.#opened = undefined;
  }

  #share(): ReturnType<typeof testCall> {
    return testCall(uncompress(this.#token.sealingKey), this.#token.description.sealings[0]);
  }

  async #commit(counters: Counters): Promise<void> {
    await this.#token.counters.commit(SLOT, counters);
    this.#counters = counters;
    requireSignature(this.#token.identityKey, TEST_MESSAGE, await this.#token.sign(TEST_MESSAGE));
  }
}
