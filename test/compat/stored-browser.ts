/** Runs the storage code of a checkout's web client in Chromium, on a browser profile that stays. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build, type Plugin } from 'esbuild';
import { linker } from '../../scripts/packages/link.ts';
import { launchBrowser } from '../../scripts/pages/browser.ts';

/** Storage belongs to an origin. The browser answers this one itself, so no server and no port are needed. */
const ORIGIN = 'https://vault.localhost';

/**
 * @param checkout whose code runs
 * @param action of stored-page-program.ts
 */
export async function inBrowser(
  checkout: string,
  profile: string,
  action: 'write' | 'read',
  given: unknown,
): Promise<unknown> {
  // The program is today's, and its imports lead into the checkout.
  const contents = readFileSync(join(import.meta.dirname, 'stored-page-program.ts'), 'utf8');
  const { outputFiles } = await build({
    stdin: { contents, loader: 'ts', resolveDir: join(checkout, 'test/compat') },
    bundle: true,
    globalName: 'stored',
    write: false,
    plugins: [linking(checkout)],
  });
  const browser = await launchBrowser(profile);
  try {
    await browser.route('**/*', (route) =>
      route.fulfill({ contentType: 'text/html', body: '<!doctype html>' }),
    );
    const page = await browser.newPage();
    await page.goto(ORIGIN, { timeout: 0 });
    return await page.evaluate(`${outputFiles[0]?.text}; stored.${action}(${JSON.stringify(given)})`);
  } finally {
    await browser.close();
  }
}

/** As in a page's build. An entry point that is not linked would bring in code that needs Node. */
function linking(checkout: string): Plugin {
  const link = linker(checkout);
  return {
    name: 'link',
    setup: ({ onLoad }) =>
      onLoad({ filter: /\.tsx?$/ }, ({ path }) => ({
        contents: link(readFileSync(path, 'utf8'), path),
        loader: 'default',
      })),
  };
}
