/** One clock for all machines of a test, which can skip days. The steady clocks stay as they are. */
import { execFileSync } from 'node:child_process';
import { cpSync, linkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { vi } from 'vitest';
import { DAY_MS } from '../../src/protocol/base/durations.ts';
import { type OwnClock, ownClock } from '../e2e/clock.ts';
import type { Host } from './host.ts';

/** Times of files stay real. With a libfaketime after 0.9.10 processes share no memory, which those of different users could not. */
const SETTINGS = { NO_FAKE_STAT: '1', FAKETIME_DISABLE_SHM: '1' };

export class Calendar {
  day = 0;
  readonly #file: string;
  readonly #clock: OwnClock;

  /** From now on it is the clock of this process, and of the programs that it starts. */
  constructor(file: string) {
    this.#file = file;
    this.#clock = ownClock(file, 0);
    for (const [name, value] of Object.entries({ ...this.#clock.environment, ...SETTINGS }))
      vi.stubEnv(name, value);
    const RealDate = Date;
    const now = () => RealDate.now() + this.day * DAY_MS;
    const shifted = new Proxy(RealDate, {
      construct: (target, given, subclass) =>
        Reflect.construct(target, given.length > 0 ? given : [now()], subclass),
      get: (target, name) => (name === 'now' ? now : Reflect.get(target, name)),
    });
    vi.stubGlobal('Date', shifted);
  }

  /** Gives it to every program of a host that has not booted yet, systemd included. The launcher would refuse LD_PRELOAD. */
  installOn(host: Host): void {
    const { LD_PRELOAD: library = '', FAKETIME_TIMESTAMP_FILE: _, ...settings } = this.#clock.environment;
    cpSync(library, join(host.root, library));
    const timers = '/usr/lib/real-timerfd.so';
    execFileSync('cc', [
      '-shared',
      '-fPIC',
      join(import.meta.dirname, 'real-timerfd.c'),
      '-o',
      join(host.root, timers),
    ]);
    writeFileSync(join(host.root, 'etc/ld.so.preload'), `${timers} ${library}\n`);
    linkSync(this.#file, join(host.root, 'etc/faketimerc'));
    host.setEnvironment({ ...settings, ...SETTINGS });
  }

  async skipTo(day: number): Promise<void> {
    this.day = day;
    this.#clock.set((day * DAY_MS) / 1000);
    // Programs read the file once a second.
    await pause(2_100);
  }

  close(): void {
    vi.unstubAllEnvs();
    vi.unstubAllGlobals();
  }
}
