/**
 * The checks of a server that need no core. They run before custodians are asked for their cards, and in
 * `holdfast doctor`. Each throws `configuration` naming the key. core/startup/preflight.ts has the core's.
 */
import { createPrivateKey } from 'node:crypto';
import { createServer } from 'node:http';
import { type Address, listen } from '#platform/http';
import { type Certificates, readCertificates, readText } from '#platform/system';
import { fail } from '#protocol/base';
import type { Config } from '../../core/config/config.ts';
import { requireWritableFolder } from '../../core/startup/writable.ts';
import { requireSafeSqlite } from '../store/sqlite.ts';

export function checkCertificate({ public: { tlsCertificateFile, tlsKeyFile } }: Config): Certificates {
  const chain = readCertificates(tlsCertificateFile, 'public.tlsCertificateFile');
  if (tlsKeyFile === undefined) return chain;
  const key = readText(tlsKeyFile, { key: 'public.tlsKeyFile' });
  let fits: boolean;
  try {
    fits = chain[0].checkPrivateKey(createPrivateKey(key));
  } catch {
    return fail('configuration', `public.tlsKeyFile: ${tlsKeyFile} contains no unencrypted private key`);
  }
  if (!fits)
    fail('configuration', `public.tlsKeyFile: ${tlsKeyFile} is not the key of ${tlsCertificateFile}`);
  return chain;
}

export function checkServerFiles({ dataDir, database, tenants }: Config): void {
  requireWritableFolder(dataDir, 'dataDir');
  if (database === undefined) requireSafeSqlite();
  for (const { eventsCaFile } of tenants) if (eventsCaFile) readCertificates(eventsCaFile, 'eventsCaFile');
}

/**
 * Checks that the server can listen on all addresses. It binds them all at once, so that it also detects
 * duplicates.
 */
export async function checkAddresses(addresses: readonly (Address | undefined)[]): Promise<void> {
  await using listeners = new AsyncDisposableStack();
  for (const address of addresses)
    if (address) listeners.adopt(await listen(createServer(), address), (listener) => listener.close(0));
}
