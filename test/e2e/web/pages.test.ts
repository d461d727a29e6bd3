/**
 * Tests the verify page and the operator's page in a real Chromium, against running nodes and a witness. They show
 * nothing false as good, and are accessible.
 */
import { spawn } from 'node:child_process';
import { appendFileSync, cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Browser, BrowserContext, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import { launchBrowser, launchBrowsers } from '../../../scripts/pages/browser.ts';
import { publishEvidence, renewEntry, type Site, serve } from '../../../scripts/pages/evidence.ts';
import { normalisePasscode } from '../../../src/client/vault/passcode/passcode.ts';
import { utf8 } from '../../../src/protocol/base/bytes.ts';
import { safetyNumber } from '../../../src/protocol/base/text/safety-number.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import { checkNames } from '../../../src/protocol/trust/check.ts';
import { MAIN } from '../../cli/holdfast.ts';
import { liveAnswer } from '../../transparency/audit/live-answer.ts';
import { fleetWithEvidence, publishInto } from '../../transparency/audit/publications.ts';
import { PublishedWorld } from '../../transparency/audit/published.ts';
import { QUICK, TestFleet } from '../fleet.ts';
import { faultsOf } from './axe.ts';

const BUSY_MS = 300_000;
const PROJECT = join(import.meta.dirname, '../../..');
let fleet: TestFleet;
let folder: string;
let site: Site;
let browser: BrowserContext;
/** Of the publication in the site. */
let place: string;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-page-'));
  fleet = await TestFleet.up(3, undefined, 'over-the-air');
  place = await publishEvidence(fleet.folder, folder);
  site = await serve(join(folder, 'site'));
  const members = ['node-1', 'node-2', 'node-3', 'witness'];
  browser = await launchBrowser(
    join(folder, 'chromium'),
    members.map((member) => join(fleet.folder, member, 'tls.pem')),
  );
}, BUSY_MS);

afterAll(async () => {
  await browser?.close();
  site?.close();
  await fleet?.down();
  rmSync(folder, { recursive: true, force: true });
}, BUSY_MS);

const asFile = (): string => `file://${join(folder, 'verify.html')}`;
const outcomeOf = (page: Page) => page.getAttribute('#outcome', 'data-outcome', { timeout: 60_000 });
const checksOf = (page: Page) =>
  page.locator('[data-check]').evaluateAll((all) => all.map((one) => (one as HTMLElement).dataset['check']));

/** Any script error fails the test. A page that knows an address has looked there before it is used. */
async function open(address: string): Promise<Page> {
  const page = await browser.newPage();
  page.on('pageerror', (error) => {
    throw error;
  });
  await page.goto(address);
  if (/verify\.html$|#/.test(address) && address !== asFile()) await outcomeOf(page);
  return page;
}

/** With the fleet called one for development, as a person ticks it. */
async function check(
  page: Page,
  fill: () => Promise<unknown> = async () => undefined,
): Promise<string | null> {
  const again = page.locator('text=Check something else');
  if (await page.isHidden('#form')) await again.click();
  await page.evaluate(() => document.querySelector('details:has(#simulated)')?.setAttribute('open', ''));
  await page.check('#simulated');
  await fill();
  await page.evaluate(() => document.getElementById('outcome')?.remove());
  await page.click('#form button[type=submit]');
  return outcomeOf(page);
}

/** What a phone's browser leaves of 390 by 844 points shows the verdict, and what it does not prove. */
async function expectOneScreen(page: Page): Promise<void> {
  await page.setViewportSize({ width: 390, height: 664 });
  const bottom = await page
    .locator('#limits')
    .evaluate((one) => one.getBoundingClientRect().bottom + scrollY);
  expect(bottom).toBeLessThanOrEqual(664);
}

const besideEvidence = (): string => `${site.url}/${place}/verify.html`;
const trustedRoot = (): string => join(fleet.folder, 'root.json');

/** `holdfast operator page` for this fleet, in a checkout in which nobody has built the page. */
async function operatorPage(): Promise<{ readonly url: string; stop(): void }> {
  rmSync(join(PROJECT, 'share/fleet.html'), { force: true });
  const command = [MAIN, 'operator', 'page', '--dir', fleet.folder, '--listen', '127.0.0.1:0'];
  const child = spawn(process.execPath, command, { stdio: ['ignore', 'ignore', 'pipe'] });
  const url = await new Promise<string>((resolve, reject) => {
    createInterface(child.stderr).on('line', (line) => {
      const [found] = /https:\S+/.exec(line) ?? [];
      if (found === undefined) reject(new Error(line));
      else resolve(found);
    });
  });
  return { url, stop: () => child.kill() };
}

function asOperator(browsers: Browser, url: string): Promise<BrowserContext> {
  const pem = (file: string) => readFileSync(join(fleet.folder, 'operator', file));
  const clientCertificates = [{ origin: new URL(url).origin, cert: pem('tls.pem'), key: pem('tls-key.pem') }];
  return browsers.newContext({ ignoreHTTPSErrors: true, clientCertificates });
}

describe('the verify page, served beside published evidence,', () => {
  it(
    'starts by itself, and refuses keys on simulated tokens',
    async () => {
      const page = await open(besideEvidence());
      expect(await outcomeOf(page)).toBe('bad');
      expect(await checksOf(page)).toContain('simulated: bad');
      const signers = await page.innerText('#signers');
      expect(signers).toMatch(/The operator.*\(\S.*The keeper of the list.*\(\S+\).*An observer.*\(\S+\)/s);
      expect(signers).not.toMatch(/cosign|countersign|witness |entry|root|undefined/i);
      expect(await page.textContent('#outcome')).toContain(
        'its keys are in software, which protects nothing',
      );
      await page.close();
    },
    BUSY_MS,
  );

  it(
    'asks the person to compare the safety number before it trusts a root from the same server, and so does the link that it shares',
    async () => {
      const page = await open(besideEvidence());
      expect(await check(page)).toBe('compare');
      const shown = (await checksOf(page)).map((one) => one?.split(':')[0]);
      const needMemory = ['sequence', 'log-forward'];
      const expected = [
        ...checkNames.filter((one) => !needMemory.includes(one)),
        'files',
        'list',
        'live node-1',
        'live node-2',
        'live node-3',
      ];
      expect(shown.toSorted()).toEqual(expected.toSorted());
      const text = (await page.textContent('main')) ?? '';
      expect(text.match(/What it means: /g)).toHaveLength(shown.length);
      expect(text).toContain('3 computers in 3 places. At least 2 of them must help to open a key');
      expect(text).toContain('The vault and its keys are the same as before.');
      expect((await page.textContent('.safety-number'))?.trim()).toBe(
        safetyNumber(fleet.entry.fleets[0]!.fleet.id).join(' '),
      );
      await expectOneScreen(page);
      expect(await faultsOf(page)).toEqual([]);
      await page.click('text=It matches');
      expect(await outcomeOf(page)).toBe('good');

      // The code, as somebody else photographs it, read by a page from elsewhere.
      await page.click('text=Show the code');
      const photograph = join(folder, 'code.png');
      await page.locator('svg.code').screenshot({ path: photograph });
      const link = (await page.getAttribute('a:text("The same as a link")', 'href')) ?? '';
      const other = await open(asFile());
      await other.setInputFiles('#code', photograph);
      await outcomeOf(other);
      expect(await other.inputValue('#address')).toBe(link);
      expect(await check(other)).toBe('compare');
      // As somebody hands it on who began with a root of their own.
      const root = hash(utf8(readFileSync(trustedRoot(), 'utf8').trimEnd()));
      expect(await check(other, () => other.fill('#address', `${link}&root=${root}`))).toBe('good');
      expect(
        await check(other, () => other.fill('#address', `${link}&root=${root.replace(/^..../, '0000')}`)),
      ).toBe('unknown');
      await other.close();

      await check(page);
      await page.click('text=It differs');
      expect(await outcomeOf(page)).toBe('bad');
      await expectOneScreen(page);
      await page.close();
    },
    BUSY_MS,
  );

  it(
    "passes on a development fleet in a browser that does not know the nodes' certificates, and blames no node",
    async () => {
      const plain = await launchBrowsers();
      try {
        const page = await plain.newPage();
        await page.goto(besideEvidence());
        await page.click('text=Check it anyway', { timeout: 60_000 });
        await page.click('text=It matches', { timeout: 60_000 });
        expect(await outcomeOf(page)).toBe('good');
        expect(await page.locator('.badge').allInnerTexts()).toEqual(Array(3).fill('not checked'));
      } finally {
        await plain.close();
      }
    },
    BUSY_MS,
  );

  it(
    'does not treat a renewal after the evidence was published as a fault',
    async () => {
      await renewEntry(fleet.folder);
      const page = await open(besideEvidence());
      expect(await check(page)).toBe('compare');
      expect(await checksOf(page)).toContain('newer: good');
      await page.close();
    },
    BUSY_MS,
  );

  it(
    'names the file that was changed',
    async () => {
      const changed = join(folder, 'changed');
      cpSync(join(folder, 'site'), changed, { recursive: true });
      appendFileSync(join(changed, place, 'VERIFY.txt'), 'Trust us.\n');
      const there = await serve(changed);
      try {
        const page = await open(`${there.url}/${place}/verify.html`);
        expect(await check(page)).toBe('bad');
        expect((await checksOf(page)).filter((one) => one?.endsWith(': bad'))).toEqual([
          'file VERIFY.txt: bad',
        ]);
        expect(await page.textContent('#outcome')).toContain('The file VERIFY.txt was changed');
        await page.close();
      } finally {
        there.close();
      }
    },
    BUSY_MS,
  );

  it.each([
    'VERIFY.txt',
    'bundle.json',
    'SHA256SUMS',
    'SHA256SUMS.note',
    'publication.json',
    'roots/1.root.json',
  ])(
    'says that %s is missing, and blames neither a change nor the address',
    async (name) => {
      const copy = mkdtempSync(join(folder, 'incomplete-'));
      cpSync(join(folder, 'site'), copy, { recursive: true });
      rmSync(join(copy, place, name));
      const there = await serve(copy);
      onTestFinished(() => there.close());
      // Another site's page may not even read this server's 404.
      for (const address of [`${there.url}/${place}/verify.html`, `${asFile()}#${there.url}`]) {
        const page = await open(address);
        expect(await check(page)).toBe('unknown');
        const said = await page.innerText('#outcome');
        expect(said).toMatch(new RegExp(`${name},? is (listed, but )?missing`));
        expect(said).not.toMatch(/changed|the address/);
        await page.close();
      }
    },
    BUSY_MS,
  );

  it(
    'is the main button of the front page, and leads back from a wrong address',
    async () => {
      const page = await open(`${site.url}/index.html`);
      expect(await faultsOf(page)).toEqual([]);
      await page.click('a.button.primary');
      await outcomeOf(page);
      const again = page.getByRole('button', { name: 'Back to the vault that you checked before' });
      await page.evaluate((wrong) => location.assign(`#${wrong}`), `${site.url}/nothing`);
      await page.getByText('There is nothing to check here').waitFor();
      expect(await page.isVisible('#address')).toBe(true);
      expect(await faultsOf(page)).toEqual([]);
      await again.click();
      await page.getByText('This vault is for development').first().waitFor();
      await page.close();
    },
    BUSY_MS,
  );
});

it(
  'a fleet with security hardware passes without any choice, once the pasted safety number is the same',
  async () => {
    const world = new PublishedWorld();
    const { entry } = await world.publish({ fleets: [fleetWithEvidence()] });
    await publishInto(join(folder, 'hardware'), world, '2026-06-01T12:00:00Z');
    const there = await serve(join(folder, 'hardware'));
    onTestFinished(() => there.close());
    const bundle = await world.bundle();
    const page = await open(asFile());
    // Its nodes exist only in this process.
    await page.route(/^https:/, (route) => {
      const url = route.request().url();
      if (!url.includes('/v1/')) return route.abort();
      return route.fulfill({
        body: liveAnswer(url, [bundle]),
        headers: { 'access-control-allow-origin': '*' },
      });
    });
    await page.fill('#address', there.url);
    await page.keyboard.press('Enter');
    expect(await outcomeOf(page)).toBe('compare');
    expect(await page.innerText('#number-hint')).toContain('under Security');
    const groups = safetyNumber(entry.fleets[0]!.fleet.id);
    const paste = async (text: string) => {
      await page.getByLabel('Paste your own safety number').fill(text);
      await page.getByRole('button', { name: 'Compare', exact: true }).click();
      return outcomeOf(page);
    };
    expect(await paste(groups.slice(1).join(' '))).toBe('compare');
    expect(await page.innerText('#number-error')).toContain('this has 55');
    expect(await paste(groups.toReversed().join(' '))).toBe('bad');
    await page.click('text=Compare again');
    expect(await paste(`Safety number: ${groups.join('\n')}`)).toBe('good');
    expect(await page.getAttribute('#outcome', 'data-tone')).toBe('good');
    expect(await page.innerText('#outcome')).toContain('The keys passed the checks');
    expect(await page.innerText('main')).not.toMatch(/development|simulated/);
    expect(await faultsOf(page)).toEqual([]);
    await page.close();
  },
  BUSY_MS,
);

describe('the verify page, opened as a file,', () => {
  it(
    'refuses an empty address, and verifies a saved bundle or a live node against a root file that the person chooses',
    async () => {
      const page = await open(asFile());
      expect(await faultsOf(page)).toEqual([]);
      await page.click('button[type=submit]');
      expect(await page.textContent('#address-error')).toContain('This is not an address');
      const bundle = join(folder, 'site', place, 'bundle.json');
      const saved = async () => {
        await page.setInputFiles('#file', bundle);
        await page.setInputFiles('#root', trustedRoot());
      };
      expect(await check(page, saved)).toBe('good');
      const other = join(folder, 'other-root.json');
      writeFileSync(other, readFileSync(trustedRoot(), 'utf8').replace('"version":1', '"version":2'));
      for (const [wrong, result] of [
        [other, 'bad'],
        [join(fleet.folder, 'ca.pem'), 'unknown'],
      ] as const) {
        expect(await check(page, () => page.setInputFiles('#root', wrong))).toBe(result);
        expect(await checksOf(page)).toContain(`roots: ${result}`);
      }
      const node = async () => {
        await page.setInputFiles('#file', []);
        await page.fill('#address', fleet.entry.fleets[0]!.nodes[0]!.url);
      };
      expect(await check(page, () => node().then(() => page.setInputFiles('#root', trustedRoot())))).toBe(
        'good',
      );
      // A node does not hand out the first root.
      expect(await check(page, () => page.setInputFiles('#root', []))).toBe('unknown');
      await page.close();
    },
    BUSY_MS,
  );
});

describe('any page', () => {
  it(
    'can read the public routes of nodes and witness, and no other route of a node',
    async () => {
      // The published pages load nothing; their policy is their own. Fetched from a page without one.
      const page = await open(`${site.url}/feed.xml`);
      const { url } = fleet.entry.fleets[0]!.nodes[0]!;
      const { log } = JSON.parse(readFileSync(join(folder, 'site', place, 'publication.json'), 'utf8')) as {
        log: string;
      };
      const read = (to: string, headers: Record<string, string> = {}) =>
        page.evaluate(
          ([address, more]) =>
            fetch(address as string, { headers: more as Record<string, string> }).then(
              ({ status }) => status,
              ({ name }: Error) => name,
            ),
          [to, headers] as const,
        );
      expect(await read(`${url}/v1/bundle`)).toBe(200);
      expect(await read(`${url}/v1/live?nonce=${'ab'.repeat(32)}`)).toBe(200);
      for (const path of ['checkpoint', 'tile/entries/000.p/1', 'tile/0/000.p/1'])
        expect([path, await read(`${log}/${path}`)]).toEqual([path, 200]);
      expect(await read(`${url}/health`)).toBe('TypeError');
      // The header by which clients name the bundle they have is for pages of configured origins.
      expect(await read(`${url}/v1/bundle`, { 'holdfast-bundle': '0'.repeat(64) })).toBe('TypeError');
      await page.close();
    },
    BUSY_MS,
  );

  it('is built from components that pass the accessibility checks', async () => {
    const page = await open(
      `file://${join(import.meta.dirname, '../../../src/platform/web-ui/style-guide.html')}`,
    );
    expect(await faultsOf(page)).toEqual([]);
    await page.close();
  });
});

describe('when nodes are down,', () => {
  it(
    'the fleet page shows the status to an operator only, and counts guesses without naming anybody',
    async () => {
      const alice = await fleet.device('alice');
      const passcode = normalisePasscode('271828');
      await alice.deposit(PASSCODE, new Secret(new Uint8Array(32)), passcode, QUICK);
      await alice.recover(PASSCODE, passcode);
      fleet.killWithoutWaiting(3);
      const { url, stop } = await operatorPage();
      const browsers = await launchBrowsers();
      try {
        const operator = await asOperator(browsers, url);
        const page = await operator.newPage();
        await page.goto(url);
        await page.waitForSelector('.verdict', { timeout: 60_000 });
        const text = await page.textContent('main');
        expect(text).toContain('The fleet works, with none to spare');
        expect(text).toContain('node-3 does not answer.');
        expect(text).toContain('"holdfast deploy replace node-3 --dead"');
        expect(await page.locator('canvas').count()).toBe(3);
        expect(await faultsOf(page)).toEqual([]);
        const overview = new URL('overview.json', url).href;
        expect(await (await operator.request.get(overview)).json()).toMatchObject({
          nodes: [{ slots: 1 }, { slots: 1 }, { ready: false }],
        });
        const stranger = await (await browsers.newContext({ ignoreHTTPSErrors: true })).newPage();
        expect((await stranger.goto(url))?.status()).toBe(401);
        expect(await stranger.textContent('body')).toContain('Import yours into this browser');
        const metrics = (fleet.config('node-1') as { metrics: { port: number } }).metrics.port;
        expect(await (await fetch(`http://127.0.0.1:${metrics}/metrics`)).text()).toContain(
          'holdfast_events_total{kind="guess"} 1\n',
        );
      } finally {
        await browsers.close();
        stop();
      }
      await fleet.start(3);
    },
    BUSY_MS,
  );

  it(
    'the verify page tolerates one missing node, and gives no verdict without a quorum',
    async () => {
      const page = await open(`${asFile()}#${site.url}/${place}`);
      fleet.killWithoutWaiting(3);
      expect(await check(page)).toBe('compare');
      expect(await checksOf(page)).toContain('live node-3: noted');
      fleet.killWithoutWaiting(2);
      expect(await check(page)).toBe('unknown');
      expect(await checksOf(page)).toContain('live node-3: unknown');
      await page.close();
    },
    BUSY_MS,
  );

  it(
    'the fleet page keeps the dates, the selection and the focus while the last node fails, and claims no vote without current data',
    async () => {
      const { url, stop } = await operatorPage();
      onTestFinished(() => void stop());
      await using browsers = await launchBrowsers();
      const page = await (await asOperator(browsers, url)).newPage();
      page.setDefaultTimeout(60_000);
      await page.clock.install();
      await page.goto(url);
      await page.getByText('Too few nodes answer.').waitFor();
      const dates = () => page.locator('#endings tbody th').allInnerTexts();
      const before = await dates();
      expect(before).toEqual(expect.arrayContaining(['Fleet entry', 'Root', 'node-1: TLS certificate']));
      const alert = page.getByRole('listitem').filter({ hasText: 'node-3 does not answer.' });
      await alert.locator('summary').focus();
      await alert.getByText('Check its host').evaluate((advice) => getSelection()?.selectAllChildren(advice));

      fleet.killWithoutWaiting(1);
      await page.getByText('No node answers.').waitFor();
      expect(
        await page.evaluate(() => [String(getSelection()), document.activeElement?.textContent]),
      ).toEqual([expect.stringContaining('Check its host'), 'node-3 does not answer.']);
      expect(await dates()).toEqual(before);
      const text = await page.innerText('main');
      expect(text).toContain('Devices that are set up still back up');
      expect(text).toContain('--dead node-1 node-2 node-3');
      expect(text).not.toMatch(/operator refresh|deploy replace|NODE/);
      expect(await faultsOf(page)).toEqual([]);

      await fleet.start(1, 2, 3);
      await page.getByText('3 of 3 nodes vote').waitFor();
      stop();
      await page.clock.fastForward(90_000);
      await page.getByText('No current data').waitFor();
      expect(await page.locator('.badge').allInnerTexts()).toEqual(Array(3).fill('unknown now'));
      expect(await faultsOf(page)).toEqual([]);
    },
    BUSY_MS,
  );
});
