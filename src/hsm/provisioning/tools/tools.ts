/**
 * The token operations that CLI commands use outside a ceremony's plan. Each runs in a separate process
 * (thread.ts). So it fails with `token-unavailable` if the module crashes, or if a call never returns.
 */
import type { Remote } from '#platform/system';
import { Secret } from '#protocol/base';
import type { OpenConfig } from '../../pkcs11/binding/find.ts';
import { ModuleProcess, type ProcessOptions } from '../../pkcs11/isolation/module-process.ts';
import type { TokenConfig } from '../../pkcs11/token.ts';
import type { CheckConfig, HsmReport } from '../check/index.ts';
import type { DrillResult } from '../drill.ts';
import type { SnapshotDrill } from '../drill-snapshot.ts';
import type { Contents, Finding } from '../inspect.ts';
import type { Revealed, ToolsApi } from './thread.ts';

type Tools = Remote<ToolsApi, 'wants-lines'>;

interface ToolOptions extends Pick<ProcessOptions, 'environment'> {
  readonly onWantsLines?: (tools: Tools) => void;
}

const LINES_AT_ONCE = 32;

async function withTools<T>(use: (tools: Tools) => Promise<T>, options: ToolOptions = {}): Promise<T> {
  const child = new ModuleProcess(new URL('./process.ts', import.meta.url), options);
  const tools: Tools = child.startThread(() => options.onWantsLines?.(tools));
  return use(tools).finally(() => child.close());
}

const revealed = <Config extends OpenConfig>(config: Config): Revealed<Config> => ({
  ...config,
  pin: config.pin.reveal(),
});

/** Checks that the module loads, and that it has the token, if a slot or a serial number names one. */
export const lookForToken = (
  location: Omit<OpenConfig, 'pin'> & Pick<ProcessOptions, 'environment'>,
): Promise<void> =>
  withTools((tools) => tools.call('lookForToken', location), { environment: location.environment });

export const checkHsm = (config: CheckConfig): Promise<HsmReport> =>
  withTools((tools) => tools.call('checkHsm', revealed(config)));

export const inspectTestNode = (config: TokenConfig): Promise<Contents> =>
  withTools((tools) => tools.call('inspectTestNode', revealed(config)));

export const tryInspect = (config: OpenConfig): Promise<Finding<Contents>> =>
  withTools((tools) => tools.call('tryInspect', revealed(config)));

export function drillSpare(
  config: OpenConfig,
  lines: AsyncIterable<string>,
): Promise<DrillResult | SnapshotDrill> {
  const iterator = lines[Symbol.asyncIterator]();
  const send = async (tools: Tools): Promise<void> => {
    const some: string[] = [];
    while (some.length < LINES_AT_ONCE) {
      const { done, value } = await iterator.next();
      if (done) break;
      some.push(value);
    }
    await tools.call('takeLines', some);
  };
  return withTools((tools) => tools.call('drillSpare', revealed(config)), {
    onWantsLines: (tools) => void send(tools).catch((error: Error) => tools.end(error)),
  });
}

export async function readSmartCard(config: OpenConfig): Promise<Secret<string>[]> {
  const texts = await withTools((tools) => tools.call('readSmartCard', revealed(config)));
  return texts.map((text) => new Secret(text));
}

export function writeSmartCard(
  config: OpenConfig,
  texts: ReadonlyMap<string, Secret<string>>,
): Promise<void> {
  const plain = [...texts].map(([name, text]) => [name, text.reveal()] as const);
  return withTools((tools) => tools.call('writeSmartCard', revealed(config), plain));
}
