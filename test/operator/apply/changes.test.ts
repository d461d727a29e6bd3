/** What `holdfast deploy apply` sends to a machine, and when it refuses. */
import { describe, expect, test } from 'vitest';
import { changesFor } from '../../../src/operator/apply/changes.ts';
import type { MachineState } from '../../../src/operator/apply/machine-state.ts';
import type { Target } from '../../../src/operator/deployment/machines/inventory.ts';

const TARGET: Target = {
  name: 'node-1',
  kind: 'node',
  isCompose: false,
  admin: 'Ada',
  folder: 'hosts/node-1',
  remoteFolder: '/root/node-1',
  record: '/etc/holdfast',
  config: { generated: 'etc/node.json', installed: '/etc/holdfast/node.json' },
  token: { name: 'node-1', replaced: 0, isInFiles: true },
  revisions: ['1-a', '2-b'],
  inherited: [],
};
const FILES = { 'etc/node.json': 'settings', 'release.tar': 'release' };
const TOKEN = { 'softhsm/tokens/a/token.object': 'token' };
const mapOf = (files: object) => new Map<string, string>(Object.entries(files));

const CURRENT: MachineState = {
  revision: '2-b',
  attempted: '2-b',
  isPending: false,
  files: mapOf(FILES),
  known: new Set(Object.values(FILES)),
  config: 'settings',
  replaced: 0,
  installedToken: 'node-1',
  stagedToken: undefined,
  hasVolumes: false,
};
const BLANK = {
  revision: undefined,
  attempted: undefined,
  files: mapOf({}),
  config: undefined,
  replaced: undefined,
  installedToken: undefined,
};

const changes = (
  files: object,
  found: Partial<MachineState> = {},
  overrides = {},
  target: Partial<Target> = {},
) => changesFor({ ...TARGET, ...target }, mapOf(files), { ...CURRENT, ...found }, overrides);

test('nothing is sent to or installed on a machine that already has all files of its folder', () => {
  expect(changes({ ...FILES, ...TOKEN })).toEqual({
    send: [],
    remove: [],
    token: 'installed',
    needsInstaller: false,
  });
});

test('only the files that differ are sent', () => {
  expect(changes({ ...FILES, 'etc/node.json': 'new' })).toMatchObject({
    send: ['etc/node.json'],
    needsInstaller: true,
  });
});

test.each<[string, Partial<MachineState>]>([
  ['its installer was interrupted', { revision: '1-a' }],
  ['an installation of another revision was begun', { attempted: '1-a' }],
  ['its installer has not run since files were sent', { isPending: true }],
  ['its configuration was edited', { config: 'edited' }],
])('a machine with all files is installed again if %s', (_, found) => {
  expect(changes(FILES, found)).toMatchObject({ send: [], needsInstaller: true });
});

test.each(['3-c', '2-other'])(
  'a machine that has begun to install revision %s refuses the folder, unless --allow-older is passed',
  (attempted) => {
    expect(() => changes(FILES, { attempted })).toThrow('--allow-older');
    expect(changes(FILES, { attempted }, { allowOlder: true }).needsInstaller).toBe(true);
  },
);

test.each(['etc/node.json', 'units/holdfast-core.service', 'compose.yaml', 'job.env'])(
  'an edit of %s is erased only with a flag',
  (path) => {
    const [here, there] = ['new', 'edited'].map((checksum) => ({ ...FILES, [path]: checksum }));
    expect(() => changes(here!, { files: mapOf(there!) })).toThrow(`/root/node-1/${path} was edited`);
    expect(changes(here!, { files: mapOf(there!) }, { discardEdits: true }).send).toEqual([path]);
    expect(changes(here!, { files: mapOf(there!) }, {}, { inherited: ['edited'] }).send).toEqual([path]);
  },
);

test('files of earlier folders are removed, and those that an admin or the installer has added stay', () => {
  const added = { 'etc/jwks.json': 'own', 'compose.override.yaml': 'sent', 'etc/tls.pem': 'sent' };
  const earlier = { 'etc/acme.env': 'sent', 'tls.pem': 'old', 'tokens-first/a': 'old' };
  const found = { files: mapOf({ ...FILES, ...added, ...earlier }), known: new Set(['sent']) };
  expect(changes(FILES, found).remove).toEqual(Object.keys(earlier));
});

describe('a token', () => {
  const successor = { token: { name: 'node-1-spare-1', replaced: 1, isInFiles: true } };

  test('is sent to a blank host, and to a host whose token it replaces', () => {
    expect(changes({ ...FILES, ...TOKEN }, BLANK).send).toContain(Object.keys(TOKEN)[0]);
    expect(changes({ ...FILES, ...TOKEN }, {}, {}, successor).token).toBe('to-send');
  });

  test.each<[string, Partial<MachineState>]>([
    ['installed', {}],
    ['installed', { installedToken: undefined, revision: undefined, attempted: undefined }],
    ['staged', { ...BLANK, attempted: '2-b', stagedToken: 'node-1', replaced: 0 }],
  ])('is not sent again to a host on which it is %s', (state, found) => {
    const { token, send } = changes({ ...FILES, ...TOKEN }, found);
    expect([token, send.filter((path) => path in TOKEN)]).toEqual([state, []]);
  });

  test('is sent to a host whose first manual installation failed before it installed the token', () => {
    expect(changes({ ...FILES, ...TOKEN }, { ...BLANK, attempted: '2-b', replaced: 0 }).token).toBe(
      'to-send',
    );
  });

  test('is not sent to a blank host if it was handed out before, and the error names the spare', () => {
    expect(() => changes(FILES, BLANK)).toThrow('holdfast deploy replace node-1 --dead');
  });

  test('a machine’s folder needs no token files if the token is in an HSM', () => {
    const inHsm = { token: { name: 'node-1', replaced: 0, isInFiles: false } };
    expect(changes(FILES, BLANK, {}, inHsm).token).toBeUndefined();
  });
});
