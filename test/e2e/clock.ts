/**
 * A clock of its own for one program, by libfaketime. It can be set while the program runs.
 * @needs clock
 */
import { existsSync, writeFileSync } from 'node:fs';

const LIBRARY = `/usr/lib/${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu/faketime/libfaketimeMT.so.1`;

export interface OwnClock {
  /** For the program that has this clock. */
  readonly environment: Readonly<Record<string, string>>;
  /** From a second later on, it is so far ahead of the right time. */
  set(aheadSeconds: number): void;
}

/** @param file where the clock's difference is kept */
export function ownClock(file: string, aheadSeconds: number): OwnClock {
  // In place, because a program that found the file empty would jump to the right time.
  const set = (seconds: number): void => {
    const text = `${seconds < 0 ? '-' : '+'}${String(Math.abs(seconds)).padStart(12, '0')}s\n`;
    writeFileSync(file, text, { flag: existsSync(file) ? 'r+' : 'w' });
  };
  set(aheadSeconds);
  // The steady clock stays as it is: nobody can set it.
  const environment = {
    LD_PRELOAD: LIBRARY,
    FAKETIME_TIMESTAMP_FILE: file,
    FAKETIME_CACHE_DURATION: '1',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
  };
  return { environment, set };
}
