/**
 * Copies for a spare in modules other than SoftHSM.
 * @needs modules
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { Folder } from '../../../src/operator/ceremony/run/folder.ts';
import { developmentModule } from '../../../src/operator/local/modules.ts';
import { ran } from '../../cli/holdfast.ts';
import { makeSoftHsm, PIN } from './softhsm.ts';

const { folder, remove } = makeSoftHsm([]);
afterAll(remove);

const mayIsolate = spawnSync('unshare', ['--map-root-user', '--mount', '--ipc', 'true']).status === 0;

it.for([
  ['nss', 'aes-cbc x963', spawnSync('certutil').error === undefined],
  ['opencryptoki', 'x963', mayIsolate],
] as const)(
  '%s makes and opens copies of shares sealed with %s',
  async ([name, suites, canRun], { skip }) => {
    const module = developmentModule(name);
    const site = new Folder(folder);
    const location = module.location(site.path(name), name);
    skip(!canRun || !existsSync(location.module));
    mkdirSync(site.path(name));
    for (const file of ['pin', 'so-pin']) site.write([name, file], PIN);
    await module.initialise(site, name, site.path(name));
    const trial = [join(import.meta.dirname, 'copy-program.ts'), JSON.stringify({ ...location, pin: PIN })];
    const [program = '', ...rest] = [...module.launcher(site.path(name)), process.execPath, ...trial];
    const { code, out, err } = await ran(program, rest);
    expect({ code, out }, err).toEqual({ code: 0, out: `${suites}\n` });
  },
);
