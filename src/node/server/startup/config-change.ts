/** Notices a changed configuration. Kubernetes updates a mounted file, but cannot restart one container of a pod. */
import { setTimeout as pause } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { say } from '#platform/output';
import { type Config, readConfig } from '../../core/config/config.ts';

const POLL_MS = 5_000;

/**
 * Resolves when the file has changed and is valid. Invalid settings are ignored, because the server could not
 * start again with them.
 */
export async function whenConfigChanges(file: string, inUse: Config, pollMs = POLL_MS): Promise<undefined> {
  let reported = '';
  while (true) {
    await pause(pollMs, undefined, { ref: false });
    try {
      if (!isDeepStrictEqual(readConfig(file), inUse))
        return void say(`${file} has changed: the server stops`);
    } catch (error) {
      const { message } = error as Error;
      if (message !== reported) say(`the server keeps its settings: ${message}`);
      reported = message;
    }
  }
}
