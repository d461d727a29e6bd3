/** A new provider's users never get the old provider's accounts unless the configuration says so. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type ConfigFile, readConfig } from '../../../src/node/exchange/config.ts';
import { keysIn } from '../../../src/node/exchange/keys.ts';
import { startExchange } from '../../../src/node/exchange/main.ts';

/** Nothing listens there, and an exchange starts without its provider. */
const [A, B, C] = ['http://127.0.0.1:1/a', 'http://127.0.0.1:1/b', 'http://127.0.0.1:1/c'];
const NAME = 'https://users.example.org';

function newExchange() {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-known-providers-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'exchange.json');
  const dataDir = join(folder, 'data');
  const common = { port: 0, url: 'http://127.0.0.1', clientId: 'vault', audience: 'nodes', dataDir };
  async function start(issuer: string, signAs: ConfigFile['signAs'] = {}): Promise<void> {
    writeFileSync(file, JSON.stringify({ ...common, issuer, signAs, trace: { level: 'error' } }));
    await (await startExchange(readConfig(file))).close();
  }
  return { dataDir, start };
}

const asksForChoice = (previous: string) => ({
  code: 'configuration',
  message: expect.stringMatching(`signAs.subjectFrom.*signAs.sameSubjectsAs to "${previous}"`),
});

const CHOICES = [{ subjectFrom: 'old_subject' }, { subjectFrom: 'sub' }, { sameSubjectsAs: A }];

test.each(CHOICES)(
  'each change of login provider must be confirmed again in the configuration, such as with %j',
  async (choice) => {
    const { start } = newExchange();
    await start(A, { issuer: NAME });
    // A refusal changes nothing.
    for (const _ of [1, 2]) await expect(start(B, { issuer: NAME })).rejects.toMatchObject(asksForChoice(A));
    for (const _ of [1, 2]) await start(B, { issuer: NAME, ...choice });
    await expect(start(C, { issuer: NAME, ...choice })).rejects.toMatchObject(asksForChoice(B));
    await start(C, { issuer: NAME, ...choice, sameSubjectsAs: B });
  },
);

test('the exchange refuses to start if signAs.subjectFrom is removed after it was used', async () => {
  const { start } = newExchange();
  await start(B, { issuer: NAME, subjectFrom: 'old_subject' });
  await expect(start(B, { issuer: NAME })).rejects.toThrow('signAs.subjectFrom was "old_subject"');
  // At C, everybody has B's subject. That is not the subject of their account.
  await expect(start(C, { issuer: NAME, sameSubjectsAs: B })).rejects.toThrow(
    'signAs.subjectFrom was "old_subject"',
  );
});

test('the exchange accepts a new provider under its own issuer name without confirmation, and remembers who used the old name', async () => {
  const { start } = newExchange();
  await start(A, { issuer: NAME });
  await start(B);
  await expect(start(B, { issuer: NAME })).rejects.toMatchObject(asksForChoice(A));
  await expect(start(C, { issuer: B })).rejects.toMatchObject(asksForChoice(B));
  await start(A, { issuer: NAME });
});

test("the exchange starts on an earlier release's folder, even an unwritable one, and detects a later provider change", async () => {
  const { start, dataDir } = newExchange();
  await keysIn(dataDir);
  // Root ignores the folder's mode, so a folder takes the place of the temporary file.
  const obstacle = join(dataDir, 'providers.json.new');
  mkdirSync(obstacle);
  await start(A, { issuer: NAME });
  rmSync(obstacle, { recursive: true });
  await start(A, { issuer: NAME });
  await expect(start(B, { issuer: NAME })).rejects.toMatchObject(asksForChoice(A));
});

test('the exchange remembers its login provider after its keys are deleted, and refuses to start with a damaged providers.json', async () => {
  const { start, dataDir } = newExchange();
  await start(A, { issuer: NAME });
  rmSync(join(dataDir, 'keys.json'));
  await expect(start(B, { issuer: NAME })).rejects.toMatchObject(asksForChoice(A));
  writeFileSync(join(dataDir, 'providers.json'), '[{');
  await expect(start(B, { issuer: NAME })).rejects.toThrow('providers.json');
});

test('the exchange stops if it cannot record a provider change, because the old provider could return unnoticed', async () => {
  const { start, dataDir } = newExchange();
  await start(A, { issuer: NAME });
  mkdirSync(join(dataDir, 'providers.json.new'));
  await expect(start(B, { issuer: NAME, sameSubjectsAs: A })).rejects.toThrow('providers.json');
});
