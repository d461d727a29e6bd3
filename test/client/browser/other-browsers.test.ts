/** Runs the main job of `Backups` in Firefox and WebKit. Two origins of one server are a person's two devices. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import express from 'express';
import { expect, it, onTestFinished } from 'vitest';
import { visitInFirefox, visitInWebKit } from '../../../scripts/pages/webdriver.ts';
import { printedKeyOf } from '../../../src/client/account/actions/typed-key.ts';
import { memoryStorage } from '../../../src/client/history.ts';
import type { Design } from './app-program.ts';
import { pageOf, serverOf } from './server.ts';

const KEY = printedKeyOf('a1'.repeat(32));
const DONE = { kind: 'done' };

const FIRST_DEVICE = [
  ['turnOn', [KEY]],
  ['add', ['hello']],
  ['shoot', ['Zoë 🙂.jpg', 'two', 500_000]],
  ['backUp', []],
];
const SECOND_DEVICE = [
  ['unlock', [KEY]],
  ['restore', []],
  ['add', ['second']],
  ['backUp', []],
  ['add', ['unsaved']],
  ['shoot', ['Zoë 🙂.jpg', 'edited']],
  ['restore', []],
  ['notes', []],
  ['photos', []],
  ['devices', []],
];

/** A page that runs the commands, and sends their results to the server, which answers with the next address. */
const jobOf = (design: Design, commands: unknown[]): string => `${pageOf(design)}<script type=module>
  const results = [];
  try {
    for (const command of ${JSON.stringify([['start', [design]], ...commands])}) results.push(await run(command));
  } catch (error) {
    results.push(\`\${error} \${error.stack}\`);
  }
  const response = await fetch('/results', { method: 'POST', body: JSON.stringify(results) });
  location.href = await response.text();
</script>`;

// WebKitGTK has no synchronous handles of files, which SQLite needs.
it.each([
  ['Firefox', 'opfs-sahpool', visitInFirefox],
  ['Firefox', 'opfs', visitInFirefox],
  ['Firefox', 'dexie', visitInFirefox],
  ['WebKit', 'dexie', visitInWebKit],
] as const)(
  'in %s with %s, a second device restores, backs up, and restores over its data',
  async (_, kind, visit) => {
    const reports: unknown[][] = [];
    const server = serverOf(memoryStorage())
      .get('/first', (_, response) => response.send(jobOf({ kind, device: 'first' }, FIRST_DEVICE)))
      .get('/second', (_, response) => response.send(jobOf({ kind, device: 'second' }, SECOND_DEVICE)))
      .post('/results', express.json({ type: () => true, limit: '8mb' }), (request, response) => {
        reports.push(request.body);
        response.send(reports.length === 1 ? `http://localhost:${port}/second` : 'about:blank');
      })
      .listen(0, '127.0.0.1');
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;

    await using _browser = await visit(`http://127.0.0.1:${port}/first`);
    await expect.poll(() => reports.length, { timeout: 300_000 }).toBe(2);
    expect(reports[0]).toMatchObject([{}, DONE, null, null, DONE]);
    const [photos, devices] = reports[1]?.splice(9) ?? [];
    expect(reports[1]).toMatchObject([{}, DONE, DONE, null, DONE, null, null, DONE, ['hello', 'second']]);
    expect(devices).toMatchObject([{ device: 'second' }]);
    expect(
      Object.entries(Object(photos)).map(([name, text]) => [name, text === 'two'.repeat(500_000)]),
    ).toEqual([['Zoë 🙂.jpg', true]]);
  },
);
