/** SIGHUP makes a program read its certificate at once. */
import { utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { fileCredentials } from '../../../src/platform/tls/credentials.ts';
import { newFolder } from '../../client/history/samples.ts';
import { privateAuthority } from '../../private-authority.ts';

it('a TLS certificate and key are reloaded whatever their file times, and the old pair stays while they do not match', async () => {
  const folder = newFolder();
  const { issue } = privateAuthority(folder);
  const files = { tlsCertificateFile: join(folder, 'cert'), tlsKeyFile: join(folder, 'key') };
  const write = (pair: object) => {
    for (const [name, text] of Object.entries(pair)) {
      writeFileSync(join(folder, name), text);
      utimesSync(join(folder, name), 1, 1);
    }
  };
  const first = issue('127.0.0.1');
  const second = issue('127.0.0.1');
  write(first);
  const onFailure = vi.fn();
  const credentials = await fileCredentials(files, {}, onFailure);
  onTestFinished(credentials.stop);
  write({ cert: second.cert });
  process.emit('SIGHUP');
  await expect.poll(() => onFailure.mock.calls).toHaveLength(1);
  expect(String(credentials.current().cert)).toBe(first.cert);
  write(second);
  process.emit('SIGHUP');
  await expect.poll(() => String(credentials.current().cert)).toBe(second.cert);
});
