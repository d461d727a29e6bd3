/**
 * The web client's main path in a private window of Firefox and in WebKit. Neither gives a page disk space of
 * its own.
 */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { buildVaultPage } from '../../scripts/pages/vault.ts';
import { type DrivenBrowser, launchFirefox, launchWebKit } from '../../scripts/pages/webdriver.ts';
import { texts } from '../../src/backup/web/texts.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import { Device } from '../cli/person.ts';
import { TestFleet } from './fleet.ts';

const PROJECT = join(import.meta.dirname, '../..');
const BUSY_MS = 900_000;
const PIN = '830947';

let fleet: TestFleet;
let url: string;
let root: string;

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-browsers-'));
  buildVaultPage(PROJECT, join(PROJECT, 'share/vault'));
  fleet = await TestFleet.up(3);
  url = `http://localhost:${(fleet.config('accounts')['vaultPage'] as { port: number }).port}`;
}, BUSY_MS);
afterAll(async () => {
  await fleet?.down();
  rmSync(root, { recursive: true, force: true });
}, BUSY_MS);

/** What a person does if the page shows this button. */
interface Move {
  readonly press: string;
  /** Only under this title. */
  readonly title?: string;
  readonly type?: string;
  /** The name and the Base64 of a file to choose. */
  readonly file?: readonly [string, string];
}

interface Memory {
  readonly pressedMs: Record<string, number>;
  groups: (string | null)[];
  download?: { readonly name: string; readonly blob: Blob };
}

/** Runs in the page. Makes the first move that is possible. @returns the title, and all that is shown */
function look(moves: readonly Move[]): readonly [string, string] {
  const page = window as { memory?: Memory };
  // WebKitGTK's WebCrypto refuses an X25519 key whose first byte is zero. So every key of this page has one.
  crypto.getRandomValues = (array) => {
    Crypto.prototype.getRandomValues.call(crypto, array);
    if (array instanceof Uint8Array && array.length === 32) array[0] = 0;
    return array;
  };
  page.memory ??= { pressedMs: {}, groups: [] };
  const { memory } = page;
  // A download would open a dialog, which no driver can answer.
  URL.createObjectURL = (blob) => {
    HTMLAnchorElement.prototype.click = function () {
      memory.download = { name: this.download, blob: blob as Blob };
    };
    return 'blob:';
  };
  const all = <T extends HTMLElement>(selector: string) => [...document.querySelectorAll<T>(selector)];
  const title = document.querySelector('h1')?.textContent ?? '';
  const shown = [title, document.body.textContent] as const;
  if (all('.code li').length > 0) memory.groups = all('.code li').map((one) => one.textContent);
  const buttonOf = ({ press }: Move) =>
    all('button:enabled, label.button').find((one) => one.textContent.trim() === press);
  const move = moves.find((one) => (one.title ?? title) === title && buttonOf(one));
  // If it is still there long after it was pressed, a busy machine made the attempt fail.
  if (move === undefined || Date.now() < (memory.pressedMs[title + move.press] ?? 0) + 30_000) return shown;
  const group = Number(/\d/.exec(document.querySelector('form label')?.textContent ?? ''));
  const text = move.type ?? memory.groups[group - 1] ?? '';
  const empty = all<HTMLInputElement>('form input:not([type=hidden])').filter(({ value }) => value !== text);
  for (const input of empty) Object.assign(input, { value: text }).dispatchEvent(new Event('input'));
  if (empty.length > 0) return shown;
  memory.pressedMs[title + move.press] = Date.now();
  if (move.file === undefined) buttonOf(move)?.click();
  else {
    const chosen = new DataTransfer();
    chosen.items.add(
      new File([Uint8Array.from(atob(move.file[1]), (one) => one.charCodeAt(0))], move.file[0]),
    );
    const input = (buttonOf(move) as HTMLLabelElement).control as HTMLInputElement;
    Object.assign(input, { files: chosen.files }).dispatchEvent(new Event('change'));
  }
  return shown;
}

/** Goes by what the page shows, so it does not matter how long anything takes. @returns the last text */
async function reach(browser: DrivenBrowser, goal: string, moves: readonly Move[]): Promise<string> {
  const untilMs = Date.now() + BUSY_MS / 3;
  for (;;) {
    // It fails while the browser goes to another page.
    const [title, shown] = await browser
      .evaluate<ReturnType<typeof look>>(`(${look})(${JSON.stringify(moves)})`)
      .catch((error: Error) => [undefined, error.message] as const);
    if (title === goal) return shown;
    if (Date.now() > untilMs) throw new Error(`expected "${goal}", and the page shows: ${shown}`);
    await sleep(300);
  }
}

async function saveDownload(browser: DrivenBrowser): Promise<string> {
  const [name, dataUrl] = await browser.evaluate<[string, string]>(`new Promise((done) => {
    const reader = Object.assign(new FileReader(), { onload: () => done([memory.download.name, reader.result]) });
    reader.readAsDataURL(memory.download.blob);
  })`);
  writeFileSync(join(root, name), Buffer.from(dataUrl.split(',')[1] ?? '', 'base64'));
  return name;
}

it.each([
  ['firefox', launchFirefox],
  ['webkit', async () => launchWebKit((await freePorts(1))[0] as number)],
])(
  'in %s a person sets up, backs up and restores, and the CLI trusts that backup',
  async (user, launch) => {
    await using browser = await launch();
    const photo = randomBytes(100_000);
    const always = [{ press: texts.welcome.signIn, type: user }, { press: texts.failed.again }];
    await browser.goto(url);
    await reach(browser, texts.download.title, [
      ...always,
      { press: texts.next, title: texts.protect.passcode.title, type: PIN },
      { press: texts.protect.code.written },
      { press: texts.next, title: texts.protect.check.title },
      { press: texts.later },
      { press: texts.protect.done.backUp },
      { press: texts.backUp.files, file: ['photo.jpg', photo.toString('base64')] },
      { press: texts.backUp.start },
    ]);
    const backup = await saveDownload(browser);

    const terminal = new Device(join(root, user));
    await terminal.json(['setup', '--profile', join(fleet.folder, 'profile.json'), '--user', user]);
    const to = join(root, `${user}-restored`);
    expect(await terminal.json(['restore', join(root, backup), '--to', to], { passcode: PIN })).toMatchObject(
      {
        genuine: true,
      },
    );
    expect(readFileSync(join(to, 'photo.jpg')).equals(photo)).toBe(true);
    expect(await terminal.json(['key', '--digits'], { passcode: PIN })).toMatchObject({
      key64: expect.stringMatching(/^00/),
    });

    await browser.evaluate('[localStorage.clear(), sessionStorage.clear()]');
    await browser.goto(`${url}/?again`);
    const ready = await reach(browser, texts.restore.ready, [
      ...always,
      { press: texts.overview.restore },
      { press: texts.restore.choose, file: [backup, readFileSync(join(root, backup), 'base64')] },
      { press: texts.next, type: PIN },
    ]);
    expect(ready).toContain(texts.restore.vouched);
    await reach(browser, texts.download.title, [{ press: texts.restore.start }]);
    const files = join(root, await saveDownload(browser));
    expect(execFileSync('tar', ['-xOf', files, './photo.jpg']).equals(photo)).toBe(true);
  },
  BUSY_MS,
);
