/** The names of earlier releases do what they did then, on a real fleet of today. */

import '../client/fast-signatures.ts';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { toBase64url, utf8 } from '../../src/protocol/base/bytes.ts';
import { useCheapKdf } from '../cheap-kdf.ts';
import { holdfast, holdfastJson } from '../cli/holdfast.ts';
import { Device } from '../cli/person.ts';
import { TestFleet } from '../e2e/fleet.ts';
import { bindConsumer, runConsumer, STEPS, TODAY } from './consumers.ts';
import { RELEASES } from './releases.ts';

useCheapKdf();
let fleet: TestFleet;
const at = (name: string): string => join(fleet.folder, name);

beforeAll(async () => {
  // The nodes run with the configuration keys of 0.1.
  fleet = await TestFleet.up(3, (name, config) => {
    if (name === 'accounts') return config;
    const { tenants, ...rest } = config as {
      tenants: [{ name: string; accountServices: [Record<string, string>] }];
      public: object;
    };
    const [{ issuer, audience, jwksUrl, jwksFile }] = tenants[0].accountServices;
    const passes = { tenant: tenants[0].name, issuer, audience, jwksUrl, jwksFile };
    return { ...rest, public: { ...rest.public, proxies: 0 }, passes, guessDelaysMs: [] };
  });
});
afterAll(() => fleet?.down());

test.each(RELEASES)("the program for $version runs with today's SDK", async ({ version }) => {
  const consumer = await import(bindConsumer(version, TODAY, at('programs')));
  expect(await runConsumer(consumer, fleet.folder, version)).toEqual(STEPS);
});

test('`holdfast fleet` runs the commands of `dev` and of `operator`, and the help does not list it', async () => {
  const status = (await holdfastJson('fleet', 'status', '--dir', fleet.folder)) as { members: object[] };
  expect(status.members[0]).toMatchObject({
    name: 'node-1',
    ready: true,
    standing: 'voting',
    membership: 'voting',
  });
  expect(await holdfast('fleet', 'refresh', '--config', at('none.json'))).toMatchObject({
    code: 1,
    err: expect.stringContaining('none.json'),
  });
  expect((await holdfast('fleet', 'refresh')).code).toBe(2);
  expect((await holdfast('--help-all')).out).not.toMatch(/^ +fleet\b/m);
});

test('/ready and the metrics still report the old name `standing`', async () => {
  const { port } = fleet.config('node-1')['metrics'] as { port: number };
  for (const url of [fleet.entry.fleets[0]!.nodes[0]!.url, `http://127.0.0.1:${port}`])
    expect(await (await fleet.fetch(`${url}/ready`, {})).json()).toMatchObject({
      standing: 'voting',
      membership: 'voting',
    });
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  expect(metrics).toContain('holdfast_standing{standing="voting"} 1\n');
  expect(metrics).toContain('holdfast_standing{standing="quarantined"} 0\n');
});

test('`recovery-code generate --replace` replaces the code if the earlier one is right; `passkey use` names the page', async () => {
  const device = new Device(at('home'));
  const passcode = '271828';
  const profile = {
    ...JSON.parse(readFileSync(at('profile.json'), 'utf8')),
    webClient: 'https://vault.example.org/app/',
  };
  writeFileSync(at('with-page.json'), JSON.stringify(profile));
  mkdirSync(at('files'));
  writeFileSync(at('files/a'), 'hello');
  await device.json(['setup', '--profile', at('with-page.json'), '--user', 'ada']);
  await device.json(['backup', at('files'), '--to', at('backup')], { passcode });
  const generate = ['recovery-code', 'generate', '--replace'];
  const { recoveryCode: first } = await device.json<{ recoveryCode: string }>(generate.slice(0, 2), {
    passcode,
  });
  const { recoveryCode: second } = await device.json<{ recoveryCode: string }>(generate, {
    passcode,
    'recovery-code': first,
  });
  expect(await device.run(generate, { passcode, 'recovery-code': first })).toMatchObject({
    code: 3,
    out: '',
  });
  await device.json(['restore', at('backup'), '--to', at('back')], { 'recovery-code': second });
  expect(readFileSync(at('back/a'), 'utf8')).toBe('hello');

  expect(await device.json(['passkey', 'use'])).toEqual({
    address: 'https://vault.example.org/app/#restore',
  });
});

const tag = utf8('holdfast/v1/registration');
const registration = toBase64url(Uint8Array.of(1, 0, tag.length, ...tag, 0, 1));

// test/e2e/mixed-releases.test.ts has the real client of that format.
test.each([
  ['register', { registration, replace: {} }],
  ['activate', { standing: { registration } }],
  ['attempt', { element: toBase64url(new Uint8Array(33).fill(2)) }],
])('a node refuses %s of format 1, and says that the client must be updated', async (operation, body) => {
  const { accessToken: pass } = await fleet.login('old');
  const headers = { 'content-type': 'application/json', authorization: `Bearer ${pass.reveal()}` };
  const url = `${fleet.entry.fleets[0]!.nodes[0]!.url}/v1/${operation}`;
  const answer = await fleet.fetch(url, { method: 'POST', headers, body: JSON.stringify(body) });
  expect(await answer.json()).toMatchObject({
    error: { code: 'malformed', message: expect.stringContaining('update Holdfast') },
  });
});
