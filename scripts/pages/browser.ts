/**
 * Starts Debian's Chromium for tests and screenshots. It connects only to the pages' own addresses.
 * @needs chromium
 */
import { createHash, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { type Browser, type BrowserContext, chromium } from 'playwright-core';

/** Without a GPU, an animated progress bar takes a whole core. */
export const STILL = { reducedMotion: 'reduce' } as const;

/**
 * @param profile an empty folder
 * @param tlsCertificates files with the only TLS certificates that the browser accepts: it does not know a
 *   development fleet's authority
 */
export function launchBrowser(
  profile: string,
  tlsCertificates: readonly string[] = [],
): Promise<BrowserContext> {
  return chromium.launchPersistentContext(profile, { ...optionsFor(tlsCertificates), ...STILL });
}

/** Starts a browser for many in-memory profiles. Each `newContext` makes one. */
export function launchBrowsers(): Promise<Browser> {
  return chromium.launch(optionsFor([]));
}

/** The same engine without the browser's own pages, which take more CPU time than ours. */
export const CHROMIUM = '/usr/bin/chromium-headless-shell';

export const chromiumArguments = (tlsCertificates: readonly string[]): string[] => [
  '--no-sandbox',
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  `--ignore-certificate-errors-spki-list=${tlsCertificates.map(spki).join(',')}`,
];

const optionsFor = (tlsCertificates: readonly string[]) => ({
  executablePath: CHROMIUM,
  headless: true,
  args: chromiumArguments(tlsCertificates),
});

function spki(file: string): string {
  const { publicKey } = new X509Certificate(readFileSync(file));
  return createHash('sha256')
    .update(publicKey.export({ format: 'der', type: 'spki' }))
    .digest('base64');
}
