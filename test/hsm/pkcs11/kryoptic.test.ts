/**
 * Holdfast on kryoptic, a software token that was written apart from SoftHSM. The doubles pass their calls on
 * to SoftHSM, so they cannot show where we rely on its reading of the standard.
 * @needs kryoptic
 */
import { execFileSync } from 'node:child_process';
import { createCipheriv } from 'node:crypto';
import { existsSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { agreeOnHost } from '../../../src/hsm/pkcs11/shares/key-agreement.ts';
import { KWP_IV } from '../../../src/hsm/pkcs11/shares/readout.ts';
import { requireVector, TEST_ELEMENT, testCall } from '../../../src/hsm/pkcs11/shares/test-share.ts';
import { openToken, type Token, type TokenConfig } from '../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../src/hsm/provisioning/creation.ts';
import { uncompress } from '../../../src/platform/openssl/curve.ts';
import { toId } from '../../../src/protocol/base/bytes.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { encodeScalar } from '../../../src/protocol/oprf/scalar.ts';
import { encodePkcs8, PKCS8_SCALAR_AT } from '../../../src/protocol/registration/seal.ts';
import { holdfast, ran } from '../../cli/holdfast.ts';
import { OnDoubles } from '../../operator/deployment/on-doubles.ts';
import { CONTEXT, sealFor } from './sealed.ts';
import { makeSoftHsm, PIN } from './softhsm.ts';

const KRYOPTIC = join(import.meta.dirname, '../../../node_modules/.kryoptic/libkryoptic_pkcs11.so');

const softHsm = makeSoftHsm(['first', 'last']);
afterAll(softHsm.remove);

function writePinFile(label: string): string {
  const file = join(softHsm.folder, `${label}.pin`);
  writeFileSync(file, PIN, { mode: 0o600 });
  return file;
}

/** Makes a kryoptic with one token, which is blank unless it gets a label. @returns its keys as a module */
function makeKryoptic(label?: string) {
  const environment = { KRYOPTIC_CONF: join(mkdtempSync(join(softHsm.folder, 'kryoptic-')), 'token.sql') };
  const tool = (...args: string[]) =>
    execFileSync('pkcs11-tool', ['--module', KRYOPTIC, '--so-pin', 'officer-pin', ...args], {
      env: { ...process.env, ...environment },
      stdio: 'pipe',
    });
  if (label !== undefined) {
    tool('--init-token', '--label', label);
    tool('--init-pin', '--login', '--login-type', 'so', '--new-pin', PIN);
  }
  return { path: KRYOPTIC, environment };
}

/** Makes a token for the processes that load kryoptic from now on. */
function useKryoptic(): TokenConfig {
  Object.assign(process.env, makeKryoptic('node').environment);
  return { ...softHsm.config('node'), module: KRYOPTIC };
}

async function startNode(config: TokenConfig): Promise<Token> {
  const token = await openToken({ ...config, workers: 2 });
  onTestFinished(() => token.close());
  return token;
}

describe.skipIf(!existsSync(KRYOPTIC))('kryoptic', () => {
  it('passes `token check` as a software token, with a deposit, guesses and a restart', async () => {
    useKryoptic();
    const options = ['--module', KRYOPTIC, '--pin-file', writePinFile('node'), '--try-wrong-pin'];
    const { code, out, err } = await holdfast('token', 'check', ...options);
    expect(code, out + err).toBe(0);
    expect(out).toContain('host, simulated: it protects nothing');
    expect(out).toContain('A node can run with profile kryoptic');
    for (const trial of ['deposit', 'guess', 'restart', 'copies for a spare'])
      expect(out).toMatch(new RegExp(`^${trial} +yes`, 'm'));
  });

  it('makes the same share copies as OpenSSL, and refuses invalid ones', async () => {
    const config = JSON.stringify({ ...useKryoptic(), pin: PIN });
    const { code, out, err } = await ran(process.execPath, [
      join(import.meta.dirname, 'copy-program.ts'),
      config,
    ]);
    expect({ code, out }, err).toEqual({ code: 0, out: 'aes-cbc x963\n' });
  });

  describe("as a node's token", () => {
    let node: TokenConfig;
    // One token for these tests, because kryoptic reads KRYOPTIC_CONF once per process.
    beforeAll(() => {
      node = useKryoptic();
      for (const config of [node, softHsm.config('first'), softHsm.config('last')])
        createNodeKeys({ ...config, pages: 1 });
    });

    it("refuses a client's invalid share, and is not reported as broken because of it", async () => {
      const token = await startNode(node);
      const { publicShare } = sealFor(token, 42n);
      const { key, publicKey: ephemeralKey } = agreeOnHost(uncompress(token.sealingKey), 'x963', CONTEXT);
      const opens = (plain: Uint8Array, context = CONTEXT) => {
        const wrapped = createCipheriv('id-aes256-wrap-pad', key, KWP_IV).update(plain);
        return token.open({ sealing: 'x963', ephemeralKey, wrapped }, context, publicShare);
      };
      const valid = encodePkcs8(new Secret(encodeScalar(42n)));
      const withScalarOf = (byte: number) => valid.slice().fill(byte, PKCS8_SCALAR_AT, PKCS8_SCALAR_AT + 32);
      expect(await opens(valid, new Uint8Array(32))).toBe(false);
      for (const plain of [withScalarOf(0), withScalarOf(0xff), new Uint8Array(valid.length)])
        expect(await opens(plain)).toBe(false);
      // The encoding names the key's type and curve, and a token may have an answer of its own for each.
      for (const [at, byte] of valid.subarray(0, PKCS8_SCALAR_AT).entries())
        await expect.soft(opens(valid.with(at, byte ^ 2)), `byte ${at}`).resolves.toBeTypeOf('boolean');
      expect([token.state, token.failing, await opens(valid)]).toEqual(['up', undefined, true]);
    });

    it('takes a share over from SoftHSM, and passes it on to SoftHSM', async () => {
      const first = await startNode(softHsm.config('first'));
      const kryoptic = await startNode(node);
      const last = await startNode(softHsm.config('last'));
      const id = toId('5a'.repeat(32));
      let share: Parameters<Token['copy']>[0] = testCall(uncompress(first.sealingKey), 'aes-cbc');
      for (const [from, to] of [
        [first, kryoptic],
        [kryoptic, last],
      ] as const) {
        const binding = { node: id, digest: id, from: from.sealingKey, to: to.sealingKey };
        const wrapped = (await from.copy(share, binding)) ?? expect.fail('the share does not open');
        share = { ...share, copy: { ...binding, wrapped } };
        requireVector(await to.evaluate(share.sealed, share.context, TEST_ELEMENT, share.copy));
      }
    });
  });

  it.for([
    ['adopted', 'passed', ['code-1/fresh', 'node-1/fresh', 'node-1/misuse']],
    ['blank', 'incomplete', ['node-1/misuse']],
  ] as const)(
    "gets a node's keys and the release key in a ceremony, %s",
    async ([state, verdict, excused]) => {
      const world = await OnDoubles.create();
      const addToken = (label: string) => {
        world.file.modules[label] = makeKryoptic(state === 'adopted' ? label : undefined);
        return {
          module: label,
          ...(state === 'adopted' ? { adopt: { pinFile: writePinFile(label) } } : { slot: 0 }),
        };
      };
      world.file.sites[0].token = addToken('node-1');
      world.file.signing = addToken('code-1');
      const checked = await world.check();
      expect(checked.verdict, checked.text).toBe(verdict);
      const { entry, exceptions } = await world.hold();
      expect(exceptions.map(({ about }) => about)).toEqual(excused);
      expect(entry?.fleets[0]?.nodes.map(({ token }) => token)).toContainEqual(
        expect.objectContaining({ model: 'v1', class: 'host', simulated: true }),
      );
    },
  );

  it('cannot be recorded as hardware', async () => {
    const world = await OnDoubles.create();
    const hardware = { class: 'host', reason: 'We took it for an HSM.' };
    world.file.modules.kryoptic = { ...makeKryoptic('node-1'), hardware };
    world.file.sites[0].token = { module: 'kryoptic', adopt: { pinFile: writePinFile('node-1') } };
    expect((await world.check()).errors).toEqual([expect.stringContaining('this is a software token')]);
  });
});
