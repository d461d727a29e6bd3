/** Metro bundles the package, and Hermes makes every call with a logged fleet and an S3 server. */
import { argon2Sync, hash } from 'node:crypto';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { HAS_HERMES, runBundleOnHermes } from '../../client/react-native/hermes.ts';
import { Backend, runApp } from '../backend.ts';
import { digestsOf, TOUR, writeData } from '../scenario.ts';
import { librariesFor } from './libraries.ts';
import { bundleWithMetro } from './metro.ts';

const ON_NODE = [process.execPath, join(import.meta.dirname, 'node-program.ts')] as const;
const bytesOf = (hex: string) => Buffer.from(hex, 'hex');

it.runIf(HAS_HERMES)(
  'an app on Hermes restores what Node backed up, and the other way round',
  { timeout: 2_400_000 },
  async () => {
    const code = await bundleWithMetro('hermes-program.ts');
    const backend = await Backend.up();
    onTestFinished(() => backend.down());
    const before = backend.newDevice('dana');
    const after = backend.newDevice('dana');
    writeData(before, 0);
    const { key } = await runApp(ON_NODE, 'backup', before);
    const { fetch } = librariesFor(before);

    const result = await runBundleOnHermes(code, {
      settings: () => backend.newDevice('dana'),
      backedUp: () => runApp(ON_NODE, 'restore', after),
      argon2id: (message: string, nonce: string, costs: Parameters<typeof argon2Sync>[1]) =>
        argon2Sync('argon2id', { ...costs, message: bytesOf(message), nonce: bytesOf(nonce) }).toString(
          'hex',
        ),
      async fetch(url: string, { hex, ...init }: { hex?: string }) {
        const response = (await fetch(url, { body: hex && bytesOf(hex), ...init } as never)) as Response;
        const { ok, status, headers } = response;
        return {
          ok,
          status,
          headers: [...headers],
          hex: Buffer.from(await response.arrayBuffer()).toString('hex'),
        };
      },
    });
    expect(result).toEqual({
      restored: { key, failed: 0, damage: 0 },
      areTrue: [true, true, true],
      areEmpty: [],
      cancelled: 0,
      states: ['current', 'none', 'passcode'],
      areOne: [1, 1, 1, 1, 1],
      tour: TOUR,
      screens: ['loading', 'off', 'on', 'signed-out'],
      backups: ['done', 'vanished-files', 'done', 'done', 'kept', 'lost'],
    });
    expect(digestsOf(after)).toEqual({
      ...digestsOf(before),
      'media/new': hash('sha256', Buffer.alloc(9000, 7)),
    });
  },
);
