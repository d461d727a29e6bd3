/** An app that runs the manual's samples on request, so that one scenario serves all languages. */
import { spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { end } from '../end.ts';
import type { Command, Settings } from './backend.ts';
import { buildKotlinApp } from './kotlin.ts';
import { startReactNative } from './react-native/commands.ts';
import { buildSwiftApp } from './swift.ts';

/**
 * | Command | Gives |
 * |---|---|
 * | `sql STATEMENT` | its rows |
 * | `alerts`, `observe` | the kinds of the alerts, from `status`, or from the first observed state with a backup |
 * | `devices` | the device of each snapshot |
 * | `open [trial]` | nothing. It closes all, and opens the account and its backups, as a start of the app does. |
 * | `cancel CALL`, `close CALL` | how many rows a thread has added to `writes` during that call |
 * | any other | what the person has seen: questions, notifications and results |
 */
export type Run = (command: string, argument?: string) => Promise<unknown[]>;

export type StartApp = (settings: Settings) => Run | Promise<Run>;

export type Apps = Record<'kotlin' | 'swift', Command>;

export async function buildApps(): Promise<Apps> {
  const [kotlin, swift] = await Promise.all([buildKotlinApp(), buildSwiftApp()]);
  return { kotlin, swift };
}

export function starterOf(apps: Apps, name: keyof Apps | 'react-native'): StartApp {
  return name === 'react-native' ? startReactNative : (settings) => startCommands(apps[name], settings);
}

/** It runs until the test has ended. */
function startCommands([program, ...args]: Command, settings: Settings): Run {
  const file = join(settings.data, '../settings.json');
  mkdirSync(settings.data, { recursive: true });
  writeFileSync(file, JSON.stringify(settings));
  const child = spawn(program, [...args, 'commands', file], { env: { ...process.env, LC_ALL: 'C.UTF-8' } });
  onTestFinished(() => end(child));
  const errors = text(child.stderr);
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return async (command, argument = '') => {
    child.stdin.write(`${command} ${argument}\n`);
    const { value, done } = await lines.next();
    if (done) throw new Error(`the app has ended during "${command}": ${await errors}`);
    return JSON.parse(value);
  };
}
