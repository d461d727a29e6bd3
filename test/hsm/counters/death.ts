/** Kills a process that counts on a real SoftHSM (victim.ts), and judges what it left. */
import { spawn } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import type { CounterStore } from '../../../src/hsm/counters/counter-store.ts';
import { Pkcs11Storage } from '../../../src/hsm/counters/token-objects.ts';
import { findToken } from '../../../src/hsm/pkcs11/binding/find.ts';
import { Module } from '../../../src/hsm/pkcs11/binding/pkcs11.ts';
import type { TokenConfig } from '../../../src/hsm/pkcs11/token.ts';
import type { SoftHsm } from '../pkcs11/softhsm.ts';
import { SLOTS } from './rounds.ts';

/**
 * A short run kills at every fifth point. invariants.test.ts and faults/every-call.test.ts reach all of them in
 * memory.
 */
export const STRIDE = process.env['HOLDFAST_LONG'] === '1' ? 1 : 5;

/** Opens the token `node` as a new process would. SoftHSM reads its files again only after C_Finalize. */
export function shelfAnew({ module: path, label, pin }: TokenConfig): Pkcs11Storage {
  new Module(path).finalize();
  const module = new Module(path);
  return new Pkcs11Storage(module.openSession(findToken(module, { label }), pin));
}

/** The files of a token's objects. */
export const filesOf = (hsm: SoftHsm): string[] =>
  readdirSync(hsm.tokenFolder()).filter((name) => name.endsWith('.object') && name !== 'token.object');

export interface Death {
  readonly acknowledged: number;
  readonly sequence: bigint;
  readonly writes: number | undefined;
}

export interface Killing {
  readonly from: number;
  /** The process dies before this writing call. */
  readonly before?: number;
  /** Kill from outside, at any instruction, so long after the process began to count. */
  readonly whenMs?: number;
  readonly rounds?: number;
  /** Where the counters are, if they are outside of the token. */
  readonly outside?: string;
}

export function kill(
  hsm: SoftHsm,
  { from, before = 0, whenMs, rounds = 12, outside = '' }: Killing,
): Promise<Death> {
  const given = ['node', `${before}`, whenMs === undefined ? `${rounds}` : '100000', `${from}`, outside];
  const victim = spawn(process.execPath, [fileURLToPath(new URL('./victim.ts', import.meta.url)), ...given], {
    env: { ...process.env, SOFTHSM2_CONF: hsm.conf },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let output = '';
  victim.stdout.on('data', (data) => {
    output += data;
    if (whenMs !== undefined) setTimeout(() => victim.kill('SIGKILL'), whenMs);
  });
  return new Promise((resolve) => {
    victim.on('close', () => {
      const lines = output.split('\n').slice(0, -1);
      const [round = `${from}`, sequence = '0'] =
        lines.findLast((line) => !line.startsWith('end'))?.split(' ') ?? [];
      const end = lines.find((line) => line.startsWith('end'));
      resolve({
        acknowledged: Number(round),
        sequence: BigInt(sequence),
        writes: end === undefined ? undefined : Number(end.split(' ')[1]),
      });
    });
  });
}

/**
 * What was acknowledged is there, and perhaps one more round that was under way. A round is there as a whole
 * or not at all.
 */
export function judge(store: CounterStore, { acknowledged, sequence }: Death): number {
  const rounds = new Set(SLOTS.map((slot) => store.read(slot).voted));
  expect(rounds.size).toBe(1);
  const [round = -1] = rounds;
  expect([acknowledged, acknowledged + 1]).toContain(round);
  expect(store.state.foundSequence).toBeGreaterThanOrEqual(sequence);
  return round;
}
