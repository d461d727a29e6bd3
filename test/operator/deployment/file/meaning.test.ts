/** Tests that a deployment file either means what its writer meant, or is refused. */
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { readKey, writeKeys } from '../../../../src/operator/deployment/file/edit.ts';
import { readDeployment } from '../../../../src/operator/deployment/file/read.ts';
import { merged, nodeConfig } from '../../../../src/operator/deployment/hosts/configs.ts';
import { loginOf } from '../../../../src/operator/deployment/machines/machines.ts';
import { example, save } from '../example.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-meaning-'));
afterAll(() => rmSync(folder, { recursive: true }));
const read = (content: object | string) => readDeployment(save(folder, content));
const readWith = (keys: object) => read(merged(example(), keys) as object);

/** Returns the example as YAML that ends inside `login`, followed by these lines. */
function withLines(lines: string): string {
  const { login, ...others } = example();
  return `${stringify({ ...others, login })}${lines}`;
}
const lineCount = withLines('').split('\n').length;

function clientsIn(text: string): unknown {
  const config = nodeConfig(read(text), 'node-1', {}) as { tenants: { accountServices: object[] }[] };
  return Reflect.get(config.tenants[0]!.accountServices[0]!, 'clients');
}

describe('an empty value', () => {
  test.each([
    ['  node:\n    clients:\n      # - second-app\n', 1, 'login.node.clients: it has no value'],
    ['  node: { clients }\n', 0, 'login.node.clients: it has no value'],
    ['  node: { clients: }\n', 0, 'login.node.clients: it has no value'],
    ['  node:\n    clients: &apps\n', 1, 'login.node.clients: it has no value'],
    [
      '  node:\n    clients:\n      - # second-app\n',
      2,
      'login.node.clients.0: this item of the list is empty',
    ],
    ['node:\n  tenants:\n    - coolingOff:\n', 2, 'node.tenants.0.coolingOff: it has no value'],
    ['x-login: &login\n  clients:\n', 1, 'x-login.clients: it has no value'],
  ])('is refused with its line: %j', (lines, offset, message) => {
    expect(() => read(withLines(lines))).toThrow(`holdfast.yaml:${lineCount + offset}: ${message}`);
  });

  test('differs from a written null, which removes a generated key', () => {
    expect(clientsIn(withLines(''))).toEqual(['vault']);
    for (const nothing of ['null', '~'])
      expect(clientsIn(withLines(`  node: { clients: ${nothing} }\n`))).toBeUndefined();
  });

  test('cannot be written as an empty list of apps either', () => {
    expect(() => read(withLines('  node: { clients: [] }\n'))).toThrow('would let every app in');
  });
});

describe('a placeholder', () => {
  test.each([
    ...[
      'TODO',
      'todo',
      'TODO: ask Bea',
      'TBD',
      'FIXME',
      'xxx',
      'fill in',
      'FILL_IN',
      '[fill me in]',
      '???',
      '...',
    ],
    ...[
      'CHANGEME',
      'change-me',
      'REPLACE_ME',
      'replace-with-your-id',
      'placeholder',
      'CLIENT_ID',
      '__CLIENT__',
    ],
    ...['YOUR-CLIENT', 'your_client_id', '<client id>', '<ada@example.org>', 'KEY OF ONE'],
    ...['$CLIENT', '$(client)', `$\{CLIENT}`, '{{ client }}', '%CLIENT%'],
  ])('%j is refused', (clientId) => {
    expect(() => readWith({ login: { clientId } })).toThrow('login.clientId: this looks like a placeholder');
  });

  test.each([
    ['alerts', { alerts: 'https://hc-ping.com/YOUR-UUID' }],
    ['alerts', { alerts: 'https://hc-ping.com/xxxxxxxx-xxxx-xxxx' }],
    ['webhook.url', { webhook: { url: 'https://app.example/hooks/TOKEN' } }],
    ['sites.0.url', { sites: [{ url: 'https://your-domain.example' }] }],
    ['snapshots.to', { snapshots: { to: 's3://vault/PREFIX' } }],
    ['login.node.clients.1', { login: { node: { clients: ['vault', 'TODO'] } } }],
    ['login.tenant', { login: { tenant: 'TODO' } }],
  ])('is refused inside %s', (key, keys) => {
    expect(() => readWith(keys)).toThrow(`${key}: this looks like a placeholder`);
  });

  test.each([
    'todo-app',
    'org.example.todo',
    'Ada <ada@example.org>',
    'AWS',
    'EU-WEST',
    'yourapp',
    'Exxon',
    'key',
  ])('is not seen in %j', (clientId) =>
    expect(readWith({ login: { clientId } }).login.clientId).toBe(clientId),
  );

  test('is taken for the real value after !!str', () => {
    expect(read(withLines('  tenant: !!str todo\n')).login.tenant).toBe('todo');
  });

  test('is kept in a key that a successor must share with the fleet before it', () => {
    expect(readWith({ succeeds: 'old.yaml', login: { tenant: 'TODO' } }).login.tenant).toBe('TODO');
  });

  test('in the form of an unknown tag is refused', () => {
    expect(() => read(withLines('  tenant: !env OURS\n'))).toThrow(`:${lineCount}: Unresolved tag: !env`);
  });
});

describe('a merge key', () => {
  const { sites, people, ...others } = example();
  const siteLines = sites.map(
    ({ token, spare, ...site }: Record<string, unknown>) =>
      `  - { <<: *site, ${JSON.stringify(site).slice(1)}\n`,
  );
  const text = `${stringify(others)}x-site: &site
  { region: nowhere, token: { module: softhsm }, spare: { module: softhsm } }
x-people: &people ${JSON.stringify(people)}
people: { <<: *people }
sites:
${siteLines.join('')}`;

  test('adds the keys of an anchor, which the own keys override', () => {
    expect(read(text).sites).toEqual(read(example()).sites);
  });

  test('is resolved for a single key too, and survives an edit, as does the mode of the file', () => {
    const file = join(folder, 'private.yaml');
    writeFileSync(file, text, { mode: 0o600 });
    writeKeys(file, { release: 'next.tar' });
    expect([readKey(file, 'people.operator.name'), statSync(file).mode & 0o777]).toEqual(['Ada', 0o600]);
    expect(readDeployment(file)).toMatchObject({ release: 'next.tar', sites: read(text).sites });
  });
});

test.each([
  ['root@host.example:2222', 'ssh://root@host.example:2222'],
  ['ada@office@192.0.2.1:2222', 'ssh://ada%40office@192.0.2.1:2222'],
  ['ssh://root@host.example:2222', 'ssh://root@host.example:2222'],
  ['root@host.example', 'root@host.example'],
  ['root@2001:db8::22', 'root@2001:db8::22'],
  ['root@[2001:db8::22]', 'root@2001:db8::22'],
])('ssh gets the destination %s as %s', (ssh, expected) => {
  expect(loginOf(readWith({ machines: { 'node-1': { ssh } } }), 'node-1').ssh).toBe(expected);
});

test.each(['host:0', 'host:70000', 'host:ssh', 'host:/root', 'root@[::1]:2222', 'host -p 2222'])(
  'the destination %j, which ssh would take for a name, is refused',
  (ssh) =>
    expect(() => readWith({ machines: { 'node-1': { ssh } } })).toThrow('expected a destination for ssh'),
);

test.each([
  'webhook: "https://app.example/s3cret\n',
  'webhook: http://app.example/s3cret\n',
  'webhook: { url: "https://app.example/s3cret", ca: x }\n',
])('the error for %j does not show the secret URL', (line) => {
  const file = save(folder, `${stringify({ ...example(), webhook: undefined })}${line}`);
  expect(() => readDeployment(file)).toThrow(/^(?!.*s3cret).*holdfast.yaml:\d+/s);
});
