/**
 * Tests that a native app is told when the fleet does not answer, if it has asked to be told.
 * @needs engines
 */
import '../fast-signatures.ts';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Fetch } from '../../../src/client/index.ts';
import { offline, plainAccount } from '../rotation/account.ts';
import { startEngine } from './shells.ts';

test('only a host that asks for it gets the `unreached` callback, and an error in that callback fails no call', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const { fleet, vault: old } = await plainAccount();
  fleet.replace();
  const { profile, login, fetch } = fleet.optionsFor('alice');
  const withoutOld: Fetch = (url, init) =>
    old.fleet.nodes.some((node) => url.startsWith(node.url)) ? offline() : fetch(url, init);
  const unreached = vi.fn(offline);
  const call = startEngine('JavaScriptCore', folder, withoutOld, { login, unreached });
  for (const onUnreached of [undefined, true]) {
    expect(unreached).not.toHaveBeenCalled();
    await call('connect', { profile, fleet: 'active', patienceMs: 300_000, onUnreached });
    expect(await call('announced')).toEqual([]);
  }
  expect(unreached).toHaveBeenCalledWith({
    fleet: old.client.fleet,
    code: 'no-quorum',
    message: expect.any(String),
  });
});
