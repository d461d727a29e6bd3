/**
 * Development fleets with real appliances in QEMU. Without KVM a boot takes a minute of one core, and the start of
 * a node two more.
 *
 * @needs appliance
 * @needs build
 */
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect } from 'vitest';
import { launchBrowser } from '../../scripts/pages/browser.ts';
import { buildVerifyPage } from '../../scripts/pages/build.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { stopFleet } from '../../src/operator/dev/fleet/start.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { PASSCODE } from '../../src/protocol/registration/slot.ts';
import { builtRelease } from '../built-release.ts';
import { MAIN, ran } from '../cli/holdfast.ts';
import { QUICK, TestFleet } from './fleet.ts';

/** For what hangs. */
export const HOUR_MS = 3_600_000;
export const PATIENT = { timeout: HOUR_MS / 3, interval: 5_000 };

const folder = mkdtempSync(join(tmpdir(), 'holdfast-vm-'));
export const at = (...path: readonly string[]): string => join(folder, ...path);
afterAll(async () => {
  if (existsSync(at('fleet/profile.json'))) await stopFleet(at('fleet'));
  rmSync(folder, { recursive: true, force: true });
});

export const command = (...args: readonly string[]) => ran(process.execPath, [MAIN, ...args]);

/** @returns what the CLI printed @throws unless it succeeded */
async function succeeds(...args: readonly string[]): Promise<string> {
  const { code, out, err } = await command(...args);
  if (code === 0) return out.trim();
  const consoles = globSync(at('fleet/node-*/trace.log')).map((file) =>
    readFileSync(file, 'utf8').slice(-3000),
  );
  throw new Error([`holdfast ${args.join(' ')}`, out, err, ...consoles].join('\n'));
}

export const dev = (...args: readonly string[]) => succeeds('dev', ...args, '--dir', at('fleet'));
export const HOSTS = ['--hosts', at('fleet/hosts')];
export const operator = (verb: string, node: string, ...more: readonly string[]) =>
  command('appliance', verb, node, ...HOSTS, '--key', at('fleet/appliance/operator.key'), ...more);

/** What the agent says, or nothing while it is down. */
export async function statusOf(node: string): Promise<object> {
  const { code, out } = await command('appliance', 'status', node, ...HOSTS, '--json');
  return code === 0 ? JSON.parse(out) : {};
}

/** @returns the measurement */
export const build = (name: string, ...options: readonly string[]): Promise<string> =>
  succeeds('appliance', 'build', builtRelease(folder), '--out', at(name), ...options);

/** The finding of `verify --live` about a node's image. */
export async function verified(node: string): Promise<string> {
  const [url, ...trust] = [
    TestFleet.at(at('fleet')).entry.fleets[0]!.nodes[2]!.url,
    '--root',
    at('fleet/root.json'),
  ];
  const { out } = await command(
    'verify',
    url,
    ...trust,
    '--live',
    '--ca',
    at('fleet/ca.pem'),
    '--allow-simulated',
    '--json',
  );
  const { findings } = JSON.parse(out) as { findings: { name: string; result: string; words: string }[] };
  const found = findings.find(({ name }) => name === `image ${node}`);
  return `${found?.result}: ${found?.words}`;
}

/** What the verify page says of each node's code. */
export async function codeOnPage(): Promise<string[]> {
  writeFileSync(at('verify.html'), buildVerifyPage(join(import.meta.dirname, '../..')));
  const browser = await launchBrowser(at('chromium'), globSync(at('fleet/*/tls.pem')));
  try {
    const page = await browser.newPage();
    await page.goto(`file://${at('verify.html')}`);
    await page.evaluate(() => document.querySelector('details:has(#simulated)')?.setAttribute('open', ''));
    await page.check('#simulated');
    await page.fill('#address', TestFleet.at(at('fleet')).entry.fleets[0]!.nodes[2]!.url);
    await page.setInputFiles('#root', at('fleet/root.json'));
    await page.click('button[type=submit]');
    await page.waitForSelector('#outcome', { timeout: PATIENT.timeout });
    return await page.locator('table:has(th:text-is("Code")) tbody tr > :nth-child(3)').allTextContents();
  } finally {
    await browser.close();
  }
}

const RIGHT = normalisePasscode('493817');
const key = systemRandom(32);

export async function deposit(): Promise<void> {
  const device = await TestFleet.at(at('fleet')).device('ada');
  // Code that an emulated node runs for the first time may miss a deadline.
  await expect.poll(() => device.deposit(PASSCODE, new Secret(key), RIGHT, QUICK), PATIENT).toBeDefined();
}

/** Recovers while node-2 is down, so that node-1 must vote and open its share. */
export async function expectVote(): Promise<void> {
  await dev('stop', 'node-2');
  const device = await TestFleet.at(at('fleet')).device('ada', 2);
  const recovered = async () => {
    const result = await device.recover(PASSCODE, RIGHT);
    return result.kind === 'opened' ? result.opened.secret : result;
  };
  await expect.poll(recovered, PATIENT).toEqual(key);
  await dev('start', 'node-2');
}
