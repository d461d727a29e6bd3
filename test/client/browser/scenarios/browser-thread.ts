/** Drives Chromium from a thread of its own, so that a scenario can wait for the browser synchronously. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { type BareTab, launchBareChromium } from '../../../../scripts/pages/devtools.ts';
import { siteOf } from '../server.ts';

export interface Job {
  readonly name: keyof typeof jobs;
  readonly profileId: number;
  readonly text?: string;
}

const { answered } = workerData as { answered: Int32Array };
const server = siteOf(join(import.meta.dirname, 'phone-program.ts')).listen(0, '127.0.0.1');
await once(server, 'listening');
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/worker`;
const browser = await launchBareChromium();
const devices = new Map<number, { readonly profile: string; readonly tab: BareTab }>();

const jobs = {
  /** Closes the profile's tab, and opens a new one. */
  async open({ profileId }: Job) {
    const old = devices.get(profileId);
    const profile = old?.profile ?? (await browser.newProfile());
    await old?.tab.close();
    devices.set(profileId, { profile, tab: await browser.open(url, profile) });
  },
  run: ({ profileId, text }: Job) => devices.get(profileId)!.tab.evaluate(`run(${JSON.stringify(text)})`),
  close: ({ profileId }: Job) => browser.closeProfile(devices.get(profileId)!.profile),
  quit: () => browser[Symbol.asyncDispose](),
};

parentPort!.on(
  'message',
  async ({ job, port, isAwaitedSync }: { job: Job; port: MessagePort; isAwaitedSync: boolean }) => {
    try {
      port.postMessage({ result: await jobs[job.name](job) });
    } catch (error) {
      port.postMessage({ error: new Error(String(error)) });
    }
    if (!isAwaitedSync) return;
    Atomics.store(answered, 0, 1);
    Atomics.notify(answered, 0);
  },
);
