/**
 * npm run screenshots -- [--fleet DIR] [WORD ...]: takes pictures of every page, or of those with a WORD in
 * their name, at phone and desktop size, light and dark, and with large text. It brings up a fleet of its own, or takes the
 * development fleet in DIR.
 *
 * With --docs it takes only the pictures of the manual, into docs/images.
 */
import { execFile } from 'node:child_process';
import { globSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import type { Page } from 'playwright-core';
import { launchBrowser } from './browser.ts';
import { buildFleetPage } from './build.ts';
import { publishEvidence, serve } from './evidence.ts';
import { exampleOverview } from './example-overview.ts';
import { pictureWithLargeText } from './large-text.ts';
import { buildVaultPage } from './vault.ts';
import { vaultPictures } from './vault-pictures.ts';

const PROJECT = join(import.meta.dirname, '../..');
const OUT = join(PROJECT, 'screenshots');
const IN_MANUAL = ['vault-overview', 'verify-compare', 'fleet-trouble'];
const SIZES = { phone: { width: 390, height: 844 }, desktop: { width: 1280, height: 900 } };

const { values, positionals: words } = parseArgs({
  allowPositionals: true,
  options: { fleet: { type: 'string' }, docs: { type: 'boolean' } },
});
const work = mkdtempSync(join(tmpdir(), 'holdfast-screenshots-'));
const fleet = values.fleet ?? join(work, 'fleet');
const dev = (...args: readonly string[]) =>
  promisify(execFile)(process.execPath, [join(PROJECT, 'src/cli/main.ts'), 'dev', ...args, '--dir', fleet]);

/** Opens each page in the state that its picture shows. */
const PAGES: Readonly<Record<string, (page: Page, evidence: string) => Promise<unknown>>> = {
  'style-guide': (page) => page.goto(`file://${PROJECT}/src/platform/web-ui/style-guide.html`),
  evidence: (page, evidence) => page.goto(`${evidence}/index.html`),
  'verify-begin': (page) => page.goto(`file://${work}/verify.html`),
  'verify-development': async (page, evidence) => {
    await page.goto(`${evidence}/verify.html`);
    await page.waitForSelector('#outcome');
  },
  'verify-compare': async (page, evidence) => {
    await PAGES['verify-development']?.(page, evidence);
    await page.click('text=Check it anyway');
    await page.waitForSelector('[data-outcome=compare]');
  },
  'verify-good': async (page, evidence) => {
    await PAGES['verify-compare']?.(page, evidence);
    await page.click('text=It matches');
    await page.click('text=Show the code');
  },
  'fleet-well': (page) => fleetPage(page, true),
  'fleet-trouble': (page) => fleetPage(page, false),
  ...vaultPictures(fleet),
};

/** Opens the operator's page with example data instead of its server's. */
async function fleetPage(page: Page, isWell: boolean): Promise<void> {
  const html = buildFleetPage(PROJECT);
  await page.route('http://fleet.example/**', async (route) =>
    route.fulfill(
      route.request().url().endsWith('.json')
        ? { json: exampleOverview(Date.now(), isWell) }
        : { body: html, contentType: 'text/html; charset=utf-8' },
    ),
  );
  await page.goto('http://fleet.example/');
  await page.waitForSelector('.verdict');
}

async function manualPicture(page: Page, name: string): Promise<void> {
  await page.setViewportSize({ width: 900, height: 640 });
  const path = join(PROJECT, 'docs/images', `${name}.png`);
  await page.screenshot({ path });
  console.log(path);
}

async function picture(page: Page, name: string): Promise<void> {
  for (const [size, viewport] of Object.entries(SIZES)) {
    await page.setViewportSize(viewport);
    for (const colorScheme of ['light', 'dark'] as const) {
      await page.emulateMedia({ colorScheme, reducedMotion: 'reduce' });
      const path = join(OUT, `${name}-${size}-${colorScheme}.png`);
      await page.screenshot({ path, fullPage: true });
      console.log(path);
    }
  }
  const path = join(OUT, `${name}-large-text.png`);
  await pictureWithLargeText(page, path);
  console.log(path);
}

try {
  buildVaultPage(PROJECT, join(PROJECT, 'share/vault'));
  if (values.fleet === undefined) await dev('up', '--nodes', '5');
  const place = await publishEvidence(fleet, work);
  const site = await serve(join(work, 'site'));
  const tlsCertificates = globSync('{node-*,witness}/tls.pem', { cwd: fleet }).map((file) =>
    join(fleet, file),
  );
  const browser = await launchBrowser(join(work, 'chromium'), tlsCertificates);
  try {
    mkdirSync(OUT, { recursive: true });
    for (const [name, open] of Object.entries(PAGES)) {
      if (words.length > 0 && !words.some((word) => name.includes(word))) continue;
      if (values.docs && !IN_MANUAL.includes(name)) continue;
      const page = await browser.newPage();
      await open(page, `${site.url}/${place}`);
      await (values.docs ? manualPicture : picture)(page, name);
      await page.close();
    }
  } finally {
    await browser.close();
    site.close();
  }
} finally {
  if (values.fleet === undefined) await dev('down');
  rmSync(work, { recursive: true, force: true });
}
