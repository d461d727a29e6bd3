/**
 * Opens the web client for what a terminal cannot do, and waits for its answer
 * (device/account/browser-handoff.ts).
 */
import { spawn } from 'node:child_process';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { listen, readBody } from '#platform/http';
import { say } from '#platform/output';
import { whileAsking } from '#platform/prompts';
import { fail, HoldfastError } from '#protocol/base';
import {
  expectAnswer,
  formatHandoff,
  type Handoff,
  handoffWords,
} from '../device/account/browser-handoff.ts';
import type { DeviceHome } from '../device/home.ts';

const LOOPBACK = '127.0.0.1';
const WAIT_MS = 15 * 60_000;
const ANSWER_BYTES_MAX = 4096;

/**
 * Opens the web client in a browser, and waits for its answer.
 * @returns the page's answer, whose meaning depends on `does`
 * @throws `configuration` if the fleet has no web client, `timeout` if nobody answers
 */
export async function askWebClient(home: DeviceHome, does: Handoff['does']): Promise<string> {
  const webClient = await webClientOf(home);
  const { recipient, open } = await expectAnswer();
  const answered = Promise.withResolvers<string>();
  const server = createServer(async (request, response) => {
    try {
      const answer = await open(await sealedIn(request));
      respond(response, 200, 'Your terminal has the answer', 'Close this page, and go on there.');
      answered.resolve(answer);
    } catch {
      // (Attack: another page in this browser, or another person on this computer, answers first.)
      respond(
        response,
        400,
        'The command in your terminal did not ask for this',
        'It still waits for its own page.',
      );
    }
  });
  const listener = await listen(server, { host: LOOPBACK, port: 0 });
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => listener.close(1000));
  using _late = setTimeout(
    () => answered.reject(new HoldfastError('timeout', 'the web client did not answer')),
    WAIT_MS,
  );
  const address = new URL(`#${formatHandoff({ does, port: listener.address.port, recipient })}`, webClient)
    .href;
  say(`Go on in a browser on this computer:\n${address}`);
  if (does === 'key') say(`Its page shows these words: ${handoffWords({ recipient }).join(' ')}`);
  if (process.stderr.isTTY) openBrowser(address);
  return await whileAsking(() => answered.promise);
}

/**
 * Returns the address of the fleet's web client.
 * @throws `configuration` if the fleet has no web client
 */
async function webClientOf(home: DeviceHome): Promise<string> {
  const { webClient } = await home.load();
  return (
    webClient ??
    fail('configuration', "the fleet's profile names no web client (webClient): ask whoever published it")
  );
}

async function sealedIn(request: IncomingMessage): Promise<string> {
  return new URLSearchParams(await readBody(request, ANSWER_BYTES_MAX)).get('sealed') ?? '';
}

const STYLE =
  'body { max-width: 40rem; margin: 15vh auto; padding: 0 1rem; font: 1.1rem/1.5 system-ui, sans-serif }';

function respond(response: ServerResponse, status: number, title: string, message: string): void {
  response.writeHead(status, {
    'content-type': 'text/html; charset=utf-8',
    'content-security-policy': "default-src 'none'; style-src 'unsafe-inline'",
    connection: 'close',
  });
  response.end(`<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark">
<title>${title} · Holdfast</title>
<style>${STYLE}</style>
<h1>${title}</h1>
<p>${message}</p>
</html>`);
}

/** Opens the browser if there is one. The person has the address in any case. */
function openBrowser(address: string): void {
  const opener = process.platform === 'darwin' ? 'open' : 'xdg-open';
  spawn(opener, [address], { stdio: 'ignore', detached: true })
    .on('error', () => undefined)
    .unref();
}
