/**
 * Drives Chromium with nothing but the DevTools protocol. Playwright copies every request and its body to Node, which
 * takes longer than a backup's own work.
 */
import { CHROMIUM, chromiumArguments } from './browser.ts';
import { connectCommands, firstMatch, launch } from './sandbox.ts';

export interface BareTab {
  /** Runs an expression in the page. @returns its value, which must be JSON or a promise of JSON */
  evaluate<T>(expression: string): Promise<T>;
  close(): Promise<unknown>;
}

export interface BareChromium extends AsyncDisposable {
  /** Makes a profile in memory. @returns its id */
  newProfile(): Promise<string>;
  closeProfile(id: string): Promise<unknown>;
  /** Opens a page, and waits until it has loaded. @param profile by default, one on the disk */
  open(url: string, profile?: string): Promise<BareTab>;
  /** Lists the ids of the browser's processes that run pages and workers. */
  rendererIds(): Promise<number[]>;
}

interface Evaluation<T> {
  readonly result: { readonly value: T };
  readonly exceptionDetails?: { readonly exception: { readonly description: string } };
}

const UNTIL_LOADED = `document.readyState === 'complete' || new Promise((loaded) => addEventListener('load', () => loaded()))`;

export const launchBareChromium = (): Promise<BareChromium> =>
  launch(async ({ home, start }) => {
    const args = [...chromiumArguments([]), `--user-data-dir=${home}`, '--remote-debugging-port=0'];
    const { stdout, stderr } = start(CHROMIUM, args);
    stdout.resume();
    const call = await connectCommands(await firstMatch(stderr, /ws:\/\/127\.0\.0\.1:\S+/));

    async function open(url: string, browserContextId?: string): Promise<BareTab> {
      const { targetId } = await call<{ targetId: string }>('Target.createTarget', {
        url: '',
        browserContextId,
      });
      const session = await call<object>('Target.attachToTarget', { targetId, flatten: true });
      async function evaluate<T>(expression: string): Promise<T> {
        const params = { expression, awaitPromise: true, returnByValue: true };
        const { result, exceptionDetails } = await call<Evaluation<T>>('Runtime.evaluate', params, session);
        if (exceptionDetails) throw new Error(exceptionDetails.exception.description);
        return result.value;
      }
      await call('Page.navigate', { url }, session);
      await evaluate(UNTIL_LOADED);
      return { evaluate, close: () => call('Target.closeTarget', { targetId }) };
    }

    return {
      open,
      newProfile: async () =>
        (await call<{ browserContextId: string }>('Target.createBrowserContext', {})).browserContextId,
      closeProfile: (browserContextId) => call('Target.disposeBrowserContext', { browserContextId }),
      async rendererIds() {
        const { processInfo } = await call<{ processInfo: { type: string; id: number }[] }>(
          'SystemInfo.getProcessInfo',
          {},
        );
        return processInfo.filter(({ type }) => type === 'renderer').map(({ id }) => id);
      },
    };
  });
