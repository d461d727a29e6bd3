/**
 * The client SDK in a browser: the built package, bundled into a page with a strict content security policy,
 * in a real Chromium. The page logs in, deposits and recovers. A page of another origin gets nothing from the
 * services.
 */
import { lstatSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build, type Plugin } from 'esbuild';
import type { BrowserContext, CDPSession, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PASSCODE } from '#protocol/registration';
import { launchBrowser } from '../../scripts/pages/browser.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { INSTALL_MS, install, tarball } from '../packages/installed.ts';
import { TestFleet } from './fleet.ts';
import type { Order } from './page.ts';

const PAGE = join(import.meta.dirname, 'page.ts');
const NODES = ['node-1', 'node-2', 'node-3'];

let fleet: TestFleet;
let browser: BrowserContext;
let userData: string;
let project: string;
let home: { readonly server: Server; readonly origin: string };
let elsewhere: typeof home;

beforeAll(async () => {
  project = mkdtempSync(join(tmpdir(), 'holdfast-page-'));
  install([tarball('@holdfast/client')], project);
  const { outputFiles } = await build({
    entryPoints: [PAGE],
    plugins: [installedClient(project)],
    bundle: true,
    format: 'esm',
    platform: 'browser',
    target: 'es2022',
    write: false,
  });
  const bundle = outputFiles[0]?.text ?? '';
  [home, elsewhere] = [await serve(bundle), await serve(bundle)];
  // A passkey is for a domain, and an address is none.
  const origins = [home.origin, named(home.origin)];
  fleet = await TestFleet.up(3, (name, config) =>
    name === 'accounts'
      ? { ...config, origins: [...origins, named(elsewhere.origin)] }
      : { ...config, public: { ...(config['public'] as object), origins } },
  );
  userData = mkdtempSync(join(tmpdir(), 'holdfast-chromium-'));
  browser = await launchBrowser(
    userData,
    NODES.map((node) => join(fleet.folder, node, 'tls.pem')),
  );
}, INSTALL_MS);

afterAll(async () => {
  await browser?.close();
  for (const one of [home, elsewhere]) one?.server.close();
  await fleet?.down();
  for (const one of [userData, project]) if (one !== undefined) rmSync(one, { recursive: true, force: true });
});

const named = (origin: string): string => origin.replace('127.0.0.1', 'localhost');

/** The page imports the sources for their types. In the browser it runs the installed package. */
function installedClient(from: string): Plugin {
  return {
    name: 'installed-client',
    setup({ onResolve, resolve }) {
      onResolve({ filter: /src\/client\/(platforms\/browser\/)?index\.ts$/ }, ({ path }) =>
        resolve(path.includes('browser') ? '@holdfast/client/browser' : '@holdfast/client', {
          resolveDir: from,
          kind: 'import-statement',
        }),
      );
    },
  };
}

/** A page with the bundle; it may run no code but that, and load nothing. */
async function serve(bundle: string): Promise<typeof home> {
  const server = createServer(({ url }, response) => {
    response.setHeader(
      'content-security-policy',
      "default-src 'none'; script-src 'self'; connect-src https: http://127.0.0.1:*",
    );
    if (url === '/page.js') response.setHeader('content-type', 'text/javascript').end(bundle);
    else
      response
        .setHeader('content-type', 'text/html')
        .end('<!doctype html><title>holdfast</title><script type="module" src="/page.js"></script>');
  });
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  return { server, origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

async function open({ origin }: typeof home): Promise<Page> {
  const page = await browser.newPage();
  await page.addInitScript(() => {
    globalThis.violations = [];
    document.addEventListener('securitypolicyviolation', ({ violatedDirective }) =>
      globalThis.violations.push(violatedDirective),
    );
  });
  await page.goto(origin);
  return page;
}

/** All files below a path. A running browser removes some while they are read. */
function contentsOf(path: string): readonly Buffer[] {
  try {
    const found = lstatSync(path);
    if (found.isDirectory()) return readdirSync(path).flatMap((name) => contentsOf(join(path, name)));
    return found.isFile() ? [readFileSync(path)] : [];
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

const told = () => ({
  accounts: fleet.profile.accounts,
  tenant: fleet.profile.tenant,
  line: fleet.entry.line,
});

const act = (page: Page, order: Omit<Order, keyof ReturnType<typeof told>>) =>
  page.evaluate((whole) => globalThis.actInPage(whole), { ...told(), ...order });

describe('the client in a browser', () => {
  it('deposits a key, counts a wrong passcode, and recovers with the right one on another device', async () => {
    const key = 'a1'.repeat(32);
    const person = { user: 'alice', passcode: '83120465' };
    const page = await open(home);
    expect(await act(page, { ...person, key })).toEqual({ kind: 'deposited' });
    const other = await open(home);
    expect(await act(other, { ...person, passcode: '00000001' })).toEqual({ kind: 'wrong', guessesLeft: 9 });
    expect(await act(other, person)).toEqual({ kind: 'opened', key });
    // Nothing generated code at run time, not even to test whether it may.
    for (const one of [page, other]) expect(await one.evaluate(() => globalThis.violations)).toEqual([]);
    // The deposit also opens outside the browser, because format and cryptography are the same.
    const recovered = await (await fleet.device('alice', 1)).recover(
      PASSCODE,
      normalisePasscode(person.passcode),
    );
    expect(recovered.kind === 'opened' && Buffer.from(recovered.opened.secret).toString('hex')).toBe(key);
  });
});

describe('a passkey in a browser', () => {
  const KEY = 'b2'.repeat(32);
  const person = { user: 'pat', passcode: '83120465' };
  const use = (page: Page, order: { readonly user: string; readonly key?: string }) =>
    page.evaluate((whole) => globalThis.usePasskeyInPage(whole), { ...told(), ...person, ...order });

  /** Opens a page with an authenticator, which checks who uses it. */
  async function withAuthenticator(
    hasPrf: boolean,
  ): Promise<{ page: Page; devtools: CDPSession; authenticatorId: string }> {
    const page = await open({ ...home, origin: named(home.origin) });
    const devtools = await browser.newCDPSession(page);
    await devtools.send('WebAuthn.enable');
    const capable = { hasResidentKey: true, hasUserVerification: true, isUserVerified: true, hasPrf };
    const options = {
      protocol: 'ctap2',
      ctap2Version: 'ctap2_1',
      transport: 'internal',
      ...capable,
    } as const;
    return { page, devtools, ...(await devtools.send('WebAuthn.addVirtualAuthenticator', { options })) };
  }

  /** What the passkey gives for the backup key. */
  const valueIn = (page: Page) =>
    page.evaluate(async () => {
      const prf = { eval: { first: new TextEncoder().encode('holdfast/v1/passkey') } };
      const publicKey = { challenge: new Uint8Array(32), rpId: 'localhost', extensions: { prf } };
      const credential = (await navigator.credentials.get({ publicKey })) as PublicKeyCredential;
      return Array.from(
        new Uint8Array(credential.getClientExtensionResults().prf?.results?.first as ArrayBuffer),
      );
    });

  it('opens the backup key, and its value never leaves the page', async () => {
    const { page } = await withAuthenticator(true);
    const sent: Buffer[] = [];
    page.on('request', (request) =>
      sent.push(Buffer.from(request.url()), request.postDataBuffer() ?? Buffer.alloc(0)),
    );
    expect(await act(page, { ...person, key: KEY })).toEqual({ kind: 'deposited' });
    expect(await use(page, { user: 'pat', key: KEY })).toEqual({ kind: 'deposited' });
    expect(await use(page, { user: 'pat' })).toEqual({ kind: 'opened', key: KEY });
    const value = Buffer.from(await valueIn(page));
    expect(value).toHaveLength(32);
    const written = contentsOf(userData);
    expect(written.length).toBeGreaterThan(10);
    const spellings = [
      value,
      ...(['hex', 'base64', 'base64url'] as const).map((code) =>
        Buffer.from(value.toString(code).replace(/=+$/, '')),
      ),
    ];
    const found = [...sent, ...written].filter((bytes) =>
      spellings.some((spelling) => bytes.includes(spelling)),
    );
    expect(sent.length).toBeGreaterThan(10);
    expect(found).toEqual([]);
  });

  it('is refused before anything is stored if the authenticator returns no PRF value', async () => {
    const { page } = await withAuthenticator(false);
    expect(await act(page, { ...person, user: 'quinn', key: KEY })).toEqual({ kind: 'deposited' });
    expect(await use(page, { user: 'quinn', key: KEY })).toEqual({ kind: 'passkey-unsuitable' });
    expect(await use(page, { user: 'quinn' })).toEqual({ kind: 'nothing' });
  });

  it('that was deleted on the device opens nothing, and the passcode still does', async () => {
    const { page, devtools, authenticatorId } = await withAuthenticator(true);
    expect(await act(page, { ...person, user: 'robin', key: KEY })).toEqual({ kind: 'deposited' });
    expect(await use(page, { user: 'robin', key: KEY })).toEqual({ kind: 'deposited' });
    await devtools.send('WebAuthn.clearCredentials', { authenticatorId });
    expect(await use(page, { user: 'robin' })).toEqual({ kind: 'passkey-refused' });
    expect(await act(page, { ...person, user: 'robin' })).toEqual({ kind: 'opened', key: KEY });
  });
});

describe("the client's stores in the browser", () => {
  const keep = (page: Page, note: string) => page.evaluate((text) => globalThis.keepInPage(text), note);

  it('keep the client key and the pending operations when the page is closed', async () => {
    const [first, second] = [await keep(await open(home), 'one'), await keep(await open(home), 'two')];
    expect(first.before).toBe('nothing');
    expect(second).toEqual({ before: 'one', publicKey: first.publicKey });
  });

  it('give two pages that start at once the same client key', async () => {
    const [one, other] = [await open(elsewhere), await open(elsewhere)];
    const [first, second] = await Promise.all([keep(one, 'one'), keep(other, 'two')]);
    expect(first.publicKey).toBe(second.publicKey);
  });
});

describe('a page of an origin that is not configured', () => {
  /** The status of the answer, if the page may read it. */
  const read = (page: Page, url: string) =>
    page.evaluate(
      (to) =>
        fetch(to).then(
          ({ status }) => status,
          ({ name }: Error) => name,
        ),
      url,
    );

  it('cannot read any answer of a node or the account service', async () => {
    const [ours, foreign] = [await open(home), await open(elsewhere)];
    const { nodes } = fleet.entry.fleets[0] ?? { nodes: [] };
    for (const url of [
      `${fleet.profile.accounts}/health`,
      ...nodes.map((node) => `${node.url.replace(/\/$/, '')}/health`),
    ]) {
      expect(await read(ours, url), url).toBe(200);
      expect(await read(foreign, url), url).toBe('TypeError');
    }
  });

  it('cannot fetch an access token', async () => {
    const page = await open(elsewhere);
    await expect(act(page, { user: 'alice', passcode: '83120465' })).rejects.toThrow('Failed to fetch');
  });

  it('is told that the nodes do not allow its origin, if only the account service does', async () => {
    const origin = named(elsewhere.origin);
    const given = { order: told(), ca: readFileSync(fleet.profile.caFile, 'utf8') };
    const statusIn = (page: Page) =>
      page.evaluate(({ order, ca }) => globalThis.readStatusInPage(order, ca), given);
    expect(await statusIn(await open(home))).toBe('nothing');
    await expect(statusIn(await open({ ...elsewhere, origin }))).rejects.toThrow(
      `"public.origins" must list ${origin}`,
    );
  });

  it('cannot call a node even with a stolen access token', async () => {
    const { accessToken } = await fleet.login('alice');
    const url = `${fleet.entry.fleets[0]?.nodes[0]?.url.replace(/\/$/, '')}/v1/status`;
    const ask = ([to, bearer]: readonly string[]) =>
      fetch(to ?? '', {
        method: 'POST',
        headers: { authorization: `Bearer ${bearer}`, 'content-type': 'application/json' },
        body: '{}',
      }).then(
        (response) => response.status,
        (error: Error) => error.name,
      );
    expect(await (await open(elsewhere)).evaluate(ask, [url, accessToken.reveal()])).toBe('TypeError');
    expect(await (await open(home)).evaluate(ask, [url, accessToken.reveal()])).toBe(400);
  });
});
