/** The manual as a site: built by VitePress, hosted under a path, and read in Chromium. */
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest';
import { launchBrowsers, STILL } from '../../scripts/pages/browser.ts';
import { buildSite } from '../../scripts/site/build.ts';
import { serveSite } from '../../scripts/site/serve.ts';
import { codeBlocks, PAGES, readPage } from './pages.ts';

const BASE = '/manual/';
const PHONE = { viewport: { width: 360, height: 740 } };
const TIMEOUT_MS = 600_000;
const MANUAL = PAGES.filter((page) => page.startsWith('docs/') && page !== 'docs/README.md');

const folder = mkdtempSync(join(tmpdir(), 'holdfast-built-site-'));
/** Errors of scripts, missing files, and requests to other hosts. */
const problems: string[] = [];
let site: Awaited<ReturnType<typeof serveSite>>;
let browser: Browser;

beforeAll(async () => {
  buildSite(folder, BASE);
  site = await serveSite(folder, BASE);
  browser = await launchBrowsers();
}, 1_800_000);

afterEach(() => expect(problems.splice(0)).toEqual([]));

afterAll(async () => {
  await browser?.close();
  site?.server.close();
  rmSync(folder, { recursive: true });
});

async function newPage(options: BrowserContextOptions = {}): Promise<Page> {
  const page = await browser.newPage({ ...STILL, ...options });
  onTestFinished(() => page.close());
  page.setDefaultTimeout(120_000);
  page.on('pageerror', ({ message }) => problems.push(message));
  page.on('response', (response) => response.status() >= 400 && problems.push(response.url()));
  await page.route(
    ({ href }) => !href.startsWith(site.url),
    (route) => {
      problems.push(route.request().url());
      return route.abort();
    },
  );
  return page;
}

const fileOf = (page: string): string => relative('docs', page).replace(/\.md$/, '.html');

const scrollsSideways = (page: Page): Promise<boolean> =>
  page.evaluate(() => document.documentElement.scrollWidth > document.documentElement.clientWidth);

test(
  'every link leads to a page, and to a heading with the anchor that GitHub gives it',
  () => {
    const files = globSync('**/*.html', { cwd: folder });
    const htmlOf = new Map(files.map((file) => [BASE + file, readFileSync(join(folder, file), 'utf8')]));
    const dead: string[] = [];
    for (const [path, html] of htmlOf) {
      for (const [, href = ''] of html.matchAll(/<a [^>]*?href="(?!https?:)([^"]*)"/g)) {
        const { pathname, hash } = new URL(href, new URL(path, site.url));
        const target = htmlOf.get(decodeURIComponent(pathname).replace(/\/$/, '/index.html'));
        const id = decodeURIComponent(hash.slice(1));
        if (target === undefined || (id !== '' && !target.includes(` id="${id}"`)))
          dead.push(`${path}: ${href}`);
      }
    }
    expect(dead).toEqual([]);
    for (const page of MANUAL) {
      const anchors = [...readPage(page).matchAll(/\]\([\w./-]*(#[^)]+)\)/g)].map(([, anchor]) => anchor);
      const html = htmlOf.get(BASE + fileOf(page))!;
      expect(
        anchors.filter((anchor) => !html.includes(`${anchor}"`)),
        page,
      ).toEqual([]);
    }
  },
  TIMEOUT_MS,
);

test(
  'the navigation has the groups of the index, the search finds a page, and tabs switch the language',
  async () => {
    const page = await newPage();
    await page.goto(site.url);
    const groups = [...readPage('docs/README.md').matchAll(/^## (.*)$/gm)].map(([, heading]) => heading);
    expect(await page.locator('.VPSidebar h2').allTextContents()).toEqual(groups);

    await page.waitForLoadState('networkidle');
    await page.getByRole('button', { name: 'Search' }).click();
    await page.locator('#localsearch-input').fill('connect your login');
    await page.locator('.result[href*="integrate/login.html"]').first().click();
    await page.locator('.vp-code-group').getByText('Python', { exact: true }).click();
    await page.locator('.vp-code-group .language-python').waitFor();
    expect(await page.locator('.vp-code-group .language-ts').isVisible()).toBe(false);
  },
  TIMEOUT_MS,
);

test("the site can be served while the React example has Vite's port", async () => {
  // If another program has that port already, it plays the example.
  const example = await serveSite(folder, '/', 5173).catch(() => undefined);
  onTestFinished(() => void example?.server.close());
  const beside = await serveSite(folder, BASE);
  onTestFinished(() => void beside.server.close());
  expect(await (await fetch(beside.url)).text()).toContain('The Holdfast manual');
});

const SEARCHES = {
  quickstart: 'integrate/sdk.html',
  'high availability': 'operate/nodes.html#high-availability-and-failover',
  failover: 'operate/nodes.html#high-availability-and-failover',
  'brute force': 'understand/how-it-works.html#brute-force-protection',
  'rate limit': 'operate/nodes.html#rate-limits',
  GDPR: 'integrate/support.html',
  'two devices': 'integrate/backups.html#two-devices',
  upgrade: 'operate/upgrade.html',
  Electron: 'integrate/desktop.html',
  'lost phone': 'integrate/sdk.html#a-lost-device',
  'forgot passcode': 'integrate/passcode.html#a-forgotten-passcode',
};

test(
  "the first result of a newcomer's search is the page that answers it",
  async () => {
    const page = await newPage();
    await page.goto(site.url);
    await page.waitForLoadState('networkidle');
    await page.getByRole('button', { name: 'Search' }).click();
    for (const [words, target] of Object.entries(SEARCHES)) {
      await page.locator('#localsearch-input').fill('');
      await page.locator('.result').first().waitFor({ state: 'detached' });
      await page.locator('#localsearch-input').fill(words);
      expect(await page.locator('.result').first().getAttribute('href'), words).toContain(target);
    }
  },
  TIMEOUT_MS,
);

test(
  'all diagrams are drawn, and none widens the page of a phone',
  async () => {
    const page = await newPage(PHONE);
    const illustrated = MANUAL.filter((name) => codeBlocks(name, 'mermaid').length > 0);
    expect(illustrated).not.toEqual([]);
    for (const name of illustrated) {
      await page.goto(site.url + fileOf(name));
      for (const position of codeBlocks(name, 'mermaid').keys())
        await page.locator('.diagram').nth(position).locator('svg').first().waitFor();
      expect(await scrollsSideways(page), name).toBe(false);
    }
  },
  TIMEOUT_MS,
);

test(
  'no page or table scrolls sideways on a phone',
  async () => {
    // Pages come whole from the server, and their scripts would take most of the time.
    const page = await newPage({ ...PHONE, javaScriptEnabled: false });
    const tooWide: string[] = [];
    for (const file of globSync(['*.html', '!(source)/*.html'], { cwd: folder })) {
      await page.goto(site.url + file);
      const hasWideTable = await page
        .locator('.vp-doc table')
        .evaluateAll((tables) => tables.some((table) => table.scrollWidth > table.clientWidth));
      if (hasWideTable || (await scrollsSideways(page))) tooWide.push(file);
    }
    expect(tooWide).toEqual([]);
  },
  TIMEOUT_MS,
);
