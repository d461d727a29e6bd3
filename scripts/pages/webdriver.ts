/**
 * Starts Debian's Firefox (WebDriver BiDi) and WebKitGTK (WebDriver), which Playwright cannot drive. All that
 * they would send beyond loopback goes to a proxy of ours, which drops it.
 * @needs browsers
 */
import { globSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connectCommands, firstMatch, LIMIT_MS, launch, type Sandbox } from './sandbox.ts';

export interface DrivenBrowser extends AsyncDisposable {
  goto(url: string): Promise<unknown>;
  /** Runs an expression in the page. @returns its value, which must be JSON or a promise of JSON */
  evaluate<T>(expression: string): Promise<T>;
}

const asJson = (expression: string): string =>
  `(async () => JSON.stringify((await (${expression})) ?? null))()`;

const firefoxPreferences = (proxyPort: number) => ({
  'ui.prefersReducedMotion': 1,
  'dom.max_script_run_time': 0,
  'dom.ipc.processPrelaunch.enabled': false,
  'network.proxy.type': 1,
  'network.proxy.http': '127.0.0.1',
  'network.proxy.http_port': proxyPort,
  'network.proxy.ssl': '127.0.0.1',
  'network.proxy.ssl_port': proxyPort,
  'network.proxy.failover_direct': false,
  'network.proxy.allow_bypass': false,
  'network.trr.mode': 5,
  'network.dns.disablePrefetch': true,
  'network.captive-portal-service.enabled': false,
  'network.connectivity-service.enabled': false,
  'app.normandy.enabled': false,
  'app.update.disabledForTesting': true,
  'browser.newtabpage.enabled': false,
  'browser.region.update.enabled': false,
  'datareporting.healthreport.uploadEnabled': false,
  'datareporting.policy.dataSubmissionEnabled': false,
  'dom.push.connection.enabled': false,
  'extensions.update.enabled': false,
  'media.gmp-manager.updateEnabled': false,
});

function startFirefox({ home, proxyPort, start }: Sandbox, isPrivate: boolean, args: readonly string[]) {
  const preferences = { ...firefoxPreferences(proxyPort), 'browser.privatebrowsing.autostart': isPrivate };
  const lines = Object.entries(preferences).map(
    (pair) => `user_pref(${JSON.stringify(pair).slice(1, -1)});\n`,
  );
  writeFileSync(join(home, 'user.js'), lines.join(''));
  const firefox = start('firefox-esr', ['--headless', '--no-remote', '--profile', home, ...args], {
    MOZ_CRASHREPORTER_DISABLE: '1',
  });
  firefox.stdout.resume();
  return firefox;
}

/** Starts a program of WebKit on a display of its own. */
async function startWebKit({ start }: Sandbox, program: string, args: readonly string[]) {
  const screen = start('Xvfb', ['-displayfd', '1', '-nolisten', 'tcp', '-screen', '0', '800x700x24']);
  screen.stderr.resume();
  const child = start(program, args, {
    DISPLAY: `:${await firstMatch(screen.stdout, /^\d+$/)}`,
    NO_AT_BRIDGE: '1',
    GSETTINGS_BACKEND: 'memory',
    DBUS_SESSION_BUS_ADDRESS: 'disabled:',
    WEBKIT_DISABLE_COMPOSITING_MODE: '1',
    WEBKIT_DISABLE_DMABUF_RENDERER: '1',
  });
  for (const output of [child.stdout, child.stderr]) output.resume();
  return child;
}

const miniBrowser = (): string => String(globSync('/usr/lib/*/webkit2gtk-4.*/MiniBrowser')[0]);

/** Opens a page in an ordinary window of Firefox, which has the origin private file system. */
export const visitInFirefox = (url: string): Promise<AsyncDisposable> =>
  launch(async (sandbox) => {
    startFirefox(sandbox, false, [url]).stderr.resume();
    return {};
  });

/** Opens a page in WebKit without a driver, because a driven window has no origin private file system. */
export const visitInWebKit = (url: string): Promise<AsyncDisposable> =>
  launch(async (sandbox) => {
    const proxy = [
      `--proxy=http://127.0.0.1:${sandbox.proxyPort}`,
      '--ignore-host=localhost',
      '--ignore-host=127.0.0.1',
    ];
    // Safari has these on by default.
    const features =
      '--features=+FileSystem,+FileSystemWritableStream,+AccessHandle,+StorageAPI,+StorageAPIEstimate';
    await startWebKit(sandbox, miniBrowser(), [...proxy, features, url]);
    return {};
  });

/** Starts Firefox with a private window. */
export const launchFirefox = (): Promise<DrivenBrowser> =>
  launch(async (sandbox) => {
    const { stderr } = startFirefox(sandbox, true, ['--remote-debugging-port=0', 'about:blank']);
    const call = await connectCommands(`${await firstMatch(stderr, /ws:\/\/127\.0\.0\.1:\d+/)}/session`);
    await call('session.new', { capabilities: {} });
    const { contexts } = await call<{ contexts: { context: string }[] }>('browsingContext.getTree', {});
    const context = contexts[0]?.context;
    return {
      goto: (url) => call('browsingContext.navigate', { context, url, wait: 'complete' }),
      async evaluate(expression) {
        const { result, exceptionDetails } = await call<{
          result: { value: string };
          exceptionDetails?: { text: string };
        }>('script.evaluate', { expression: asJson(expression), target: { context }, awaitPromise: true });
        if (exceptionDetails) throw new Error(exceptionDetails.text);
        return JSON.parse(result.value);
      },
    };
  });

/** Starts WebKit's MiniBrowser on a display of its own. @param port a free one, for its driver */
export const launchWebKit = (port: number): Promise<DrivenBrowser> =>
  launch(async (sandbox) => {
    const driver = await startWebKit(sandbox, 'WebKitWebDriver', [`--port=${port}`, '--host=127.0.0.1']);
    const call = async <T>(path: string, body?: object): Promise<T> => {
      const request = body && { method: 'POST', body: JSON.stringify(body) };
      const response = await fetch(`http://127.0.0.1:${port}${path}`, request);
      const { value } = (await response.json()) as { value: T };
      if (!response.ok) throw new Error(`${path}: ${JSON.stringify(value)}`);
      return value;
    };
    while ((await call('/status').catch(() => undefined)) === undefined) {
      if (driver.exitCode !== null) throw new Error('WebKitWebDriver ended');
      await sleep(200);
    }
    const proxy = `127.0.0.1:${sandbox.proxyPort}`;
    const alwaysMatch = {
      timeouts: { script: LIMIT_MS, pageLoad: LIMIT_MS },
      proxy: { proxyType: 'manual', httpProxy: proxy, sslProxy: proxy, noProxy: ['localhost', '127.0.0.1'] },
      'webkitgtk:browserOptions': {
        binary: miniBrowser(),
        args: ['--automation'],
      },
    };
    const { sessionId } = await call<{ sessionId: string }>('/session', { capabilities: { alwaysMatch } });
    return {
      goto: (url) => call(`/session/${sessionId}/url`, { url }),
      async evaluate(expression) {
        const script = `return ${asJson(expression)}`;
        return JSON.parse(await call<string>(`/session/${sessionId}/execute/sync`, { script, args: [] }));
      },
    };
  });
