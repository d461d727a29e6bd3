/** Provides deployment files for tests: the template of `holdfast init`, filled in. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { template } from '../../../src/operator/deployment/file/template.ts';
import { toBase64url } from '../../../src/protocol/base/bytes.ts';

const someKey = (name: string): string => toBase64url(new Uint8Array(32).fill(name.charCodeAt(0)));

/** Returns a deployment file with three sites on SoftHSM, each with its own operator and custodians. */
export function example(keyOf = someKey) {
  const file = parse(template({ sites: 3, softhsm: true, release: 'release.tar' }));
  const signer = (name: string) => ({ name, key: keyOf(name) });
  return {
    ...file,
    name: 'vault.example',
    pages: 1,
    webhook: 'none',
    alerts: 'none',
    people: { operator: signer('Ada'), observers: [signer('Bea')], custodians: ['Carl', 'Dora', 'Eve'] },
    login: { issuer: 'https://login.example', clientId: 'vault', audience: 'holdfast' },
    sites: ['north', 'east', 'west'].map((region, i) => ({
      ...file.sites[i],
      ...{ region, operator: `${region} company`, url: `https://${region}.example` },
      custodians: ['Fay', 'Gus', 'Hal'].map((name) => `${name} ${region}`),
    })),
  };
}

/** Writes holdfast.yaml into a folder, and returns its path. */
export function save(folder: string, content: object | string): string {
  const file = join(folder, 'holdfast.yaml');
  writeFileSync(file, typeof content === 'string' ? content : stringify(content));
  return file;
}
