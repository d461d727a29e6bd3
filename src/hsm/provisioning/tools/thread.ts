/** Handles the calls of tools.ts, in the child process that loads the PKCS#11 module. */

import { serve } from '#platform/system';
import { Secret } from '#protocol/base';
import { isSnapshot } from '#protocol/fleet-snapshots';
import { asRefusal } from '../../pkcs11/binding/failure.ts';
import { findToken, type OpenConfig } from '../../pkcs11/binding/find.ts';
import { Module } from '../../pkcs11/binding/pkcs11.ts';
import { chooseProfile } from '../../pkcs11/capabilities/probe.ts';
import { parentSocket } from '../../pkcs11/isolation/parent-socket.ts';
import { checkHsm } from '../check/index.ts';
import { inspectTestNode } from '../check/test-node.ts';
import { type DrillResult, drillSpare } from '../drill.ts';
import { drillSnapshot, type SnapshotDrill } from '../drill-snapshot.ts';
import { tryInspect } from '../inspect.ts';
import { readSmartCard, writeSmartCard } from '../smart-card.ts';

/** A configuration with the PIN as a string, because a `Secret` cannot be sent to another process. */
export type Revealed<Config> = Omit<Config, 'pin'> & { readonly pin: string };

function withPin<Config extends OpenConfig, Args extends unknown[], Result>(
  tool: (config: Config, ...args: Args) => Result,
): (config: Revealed<Config>, ...args: Args) => Result {
  return (config, ...args) => tool({ ...config, pin: new Secret(config.pin) } as Config, ...args);
}

function lookForToken({ module: path, initString, slot, serial, profile }: Omit<OpenConfig, 'pin'>): void {
  const module = new Module(path, initString);
  if (slot !== undefined || serial !== undefined)
    chooseProfile(findToken(module, { slot, serial }).info, profile);
}

let nextLines = Promise.withResolvers<readonly string[]>();

/**
 * Yields the file's lines from the parent process, which reads it: it may be a pipe that only the parent has.
 * An empty array means the end.
 */
async function* linesOfParent(): AsyncGenerator<string> {
  for (;;) {
    nextLines = Promise.withResolvers();
    emit('wants-lines');
    const lines = await nextLines.promise;
    if (lines.length === 0) return;
    yield* lines;
  }
}

/** Runs the drill for a fleet snapshot or a file of copies. The first line shows which it is. */
async function drillFile(config: OpenConfig): Promise<DrillResult | SnapshotDrill> {
  const rest = linesOfParent();
  const first = await rest.next();
  async function* lines(): AsyncGenerator<string> {
    if (!first.done) yield first.value;
    yield* rest;
  }
  return !first.done && isSnapshot(first.value)
    ? drillSnapshot(config, lines())
    : drillSpare(config, lines());
}

const api = {
  lookForToken,
  checkHsm: withPin(checkHsm),
  inspectTestNode: withPin(inspectTestNode),
  tryInspect: withPin(tryInspect),
  drillSpare: withPin(drillFile),
  takeLines: (lines: readonly string[]): void => nextLines.resolve(lines),
  readSmartCard: withPin((config: OpenConfig) => readSmartCard(config).map((text) => text.reveal())),
  writeSmartCard: withPin((config: OpenConfig, texts: readonly (readonly [string, string])[]) =>
    writeSmartCard(config, new Map(texts.map(([name, text]) => [name, new Secret(text)]))),
  ),
};
export type ToolsApi = typeof api;

const emit: (event: 'wants-lines') => void = serve(parentSocket(), api, async (work) => {
  try {
    return await work();
  } catch (error) {
    throw asRefusal(error);
  }
});
