/** What a person does in the web client, for tests and screenshots. */
import type { Page } from 'playwright-core';
import { texts } from '../../src/backup/web/texts.ts';

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

/** Presses the form's main button, whose text says what it will replace. */
const submit = (page: Page) => page.locator('form button[type=submit]:visible').click();

/** Signs in at a development fleet's account service, which accepts any name. */
export async function signIn(page: Page, url: string, name: string): Promise<void> {
  await page.goto(url);
  await signInHere(page, name);
}

/**
 * Signs in from the current page, and returns when the web client has loaded again. Chromium may ignore a
 * `page.route` that is set while a document is still arriving.
 */
export async function signInHere(page: Page, name: string): Promise<void> {
  const { origin } = new URL(page.url());
  await button(page, texts.welcome.signIn).click();
  await page.getByLabel('Your name').fill(name);
  await button(page, 'Sign in').click();
  await page.waitForURL((url) => url.origin === origin);
}

/** Chooses a passcode. For a new key, the page then shows a recovery code. */
export async function choosePasscode(page: Page, passcode: string): Promise<void> {
  await page.getByLabel(texts.protect.passcode.label, { exact: true }).fill(passcode);
  await page.getByLabel(texts.protect.passcode.repeat).fill(passcode);
  await submit(page);
}

/**
 * Reads the recovery code, and types the requested group as if from handwriting: in lower case, with o for 0
 * and l for 1.
 * @returns "XXXXX-XXXXX-..."
 */
export async function writeDown(page: Page): Promise<string> {
  await button(page, texts.protect.code.written).waitFor();
  const groups = await page.locator('.code li').allTextContents();
  await button(page, texts.protect.code.written).click();
  const asked = Number(/\d/.exec((await page.locator('form label').textContent()) ?? ''));
  await page
    .locator('form input')
    .fill((groups[asked - 1] ?? '').toLowerCase().replaceAll('0', 'o').replaceAll('1', 'l'));
  await submit(page);
  return groups.join('-');
}

/** Chooses the passcode and writes down the code of a new key, which the page then stores. @returns the code */
export async function chooseMethods(page: Page, passcode: string): Promise<string> {
  await choosePasscode(page, passcode);
  return writeDown(page);
}

/** Completes the first visit, without a passkey. @returns the recovery code */
export async function protect(page: Page, passcode: string): Promise<string> {
  const code = await chooseMethods(page, passcode);
  await button(page, texts.passkey.add).waitFor();
  await button(page, texts.later).click();
  await page.getByRole('heading', { name: texts.protect.done.title }).waitFor();
  return code;
}
