/** Two of the tenant's staff, who sign reset orders with the commands of docs/integrate/support.md. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { MAIN } from '../../src/operator/local/layout.ts';
import type { TestFleet } from '../e2e/fleet.ts';

async function holdfast(...args: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [MAIN, ...args])).stdout;
}

export class Staff {
  readonly #folder = mkdtempSync(join(tmpdir(), 'holdfast-staff-'));
  readonly #keyFiles = ['ann', 'bob'].map((name) => join(this.#folder, name));

  /** @returns the public keys, for the tenant's `erasureKeys` */
  makeKeys(): Promise<string[]> {
    return Promise.all(this.#keyFiles.map(async (file) => (await holdfast('tenant', 'key', file)).trim()));
  }

  async signOrder(fleet: TestFleet, user: string, claim: string): Promise<string> {
    const issuer = String(fleet.config('accounts')['issuer']);
    const whose = ['--tenant', fleet.profile.tenant, '--issuer', issuer, '--user', user, '--claim', claim];
    const entry = ['--entry', join(fleet.folder, 'fleet-entry.json')];
    const signing = this.#keyFiles.map((file) =>
      holdfast('tenant', 'reset', '--key', file, ...entry, ...whose),
    );
    return (await Promise.all(signing)).join('');
  }

  removeKeys(): void {
    rmSync(this.#folder, { recursive: true });
  }
}
