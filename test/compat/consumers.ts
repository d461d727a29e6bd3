/** The program that was written for each release (consumers/), bound to the SDK of a checkout. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ran } from '../cli/holdfast.ts';
import type { Profile } from '../e2e/fleet.ts';

export const TODAY = join(import.meta.dirname, '../..');

/** What each program reports if all goes well. */
export const STEPS = [
  'deposited',
  'wrong, 9 left',
  'opened generation 1, confirmed: true',
  'same key: true',
  'voting: true',
  'waiting',
  'cancelled',
  'deposited',
  'deposited',
  'wait 0, unfinished: false',
];

/** @returns a file in `folder` whose imports of our packages lead into `checkout` */
export function bindConsumer(version: string, checkout: string, folder: string): string {
  const source = readFileSync(join(import.meta.dirname, `consumers/${version}.ts.txt`), 'utf8');
  const file = join(folder, `${version}.mts`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(
    file,
    source.replace(/'@?holdfast\/([\w/-]+)'/g, (_, entry) =>
      JSON.stringify(
        // `verify` is in the package `transparency` since 0.4.
        [entry, 'transparency'].map((name) => join(checkout, 'src', name, 'index.ts')).find(existsSync),
      ),
    ),
  );
  return file;
}

/** @returns what the compiler complains of */
export async function compile(files: readonly string[], folder: string): Promise<string> {
  const compilerOptions = {
    incremental: false,
    tsBuildInfoFile: null,
    typeRoots: [join(TODAY, 'node_modules/@types')],
  };
  const config = join(folder, 'tsconfig.json');
  writeFileSync(
    config,
    JSON.stringify({ extends: join(TODAY, 'tsconfig.json'), compilerOptions, include: [], files }),
  );
  const { code, out, err } = await ran(join(TODAY, 'node_modules/.bin/tsc'), ['-p', config]);
  return code === 0 ? '' : `${out}${err}exit code ${code}`;
}

interface Consumer {
  run(service: object, user: string): Promise<string[]>;
}

/** Runs a bound program against the development fleet in `fleet`, as this user. @returns its steps */
export function runConsumer(consumer: Consumer, fleet: string, user: string): Promise<string[]> {
  const read = (path: string) => readFileSync(path, 'utf8');
  const { caFile, accounts, tenant } = JSON.parse(read(join(fleet, 'profile.json'))) as Profile;
  const service = {
    entryLine: read(join(fleet, 'fleet-entry.json')),
    authority: read(caFile),
    accounts,
    tenant,
    folder: join(fleet, `devices-of-${user}`),
  };
  return consumer.run(service, user);
}
