/**
 * Restarts a program in place and keeps its PINs. The service manager sees the same process, and no custodian
 * is called.
 *
 * A thread that crashed may leave the process in any state. Only a new program image clears that state. The
 * PINs are passed on by standard input. They appear in no argument, no environment variable and no named
 * file: the file in memory is unlinked before anything is written to it, and emptied as soon as it is read.
 */
import { closeSync, ftruncateSync, openSync, readFileSync, unlinkSync, writeSync } from 'node:fs';
import { Secret } from '#protocol/base';

/** Says that the PINs are on standard input. */
const PINS_ON_STDIN = 'HOLDFAST_PINS_ON_STDIN';

/** PINs by token label. */
type Pins = Map<string, Secret<string>>;

/** The PINs that this program had before it restarted. */
const inherited: ReadonlyMap<string, Secret<string>> = readInherited();
/** The PINs to pass on at the next restart. */
const pins: Pins = new Map(inherited);

function readInherited(): Pins {
  if (process.env[PINS_ON_STDIN] === undefined) return new Map();
  delete process.env[PINS_ON_STDIN];
  const bytes = readFileSync(0);
  const given = JSON.parse(bytes.toString('utf8')) as [string, string][];
  bytes.fill(0);
  // Empty and close the file. Otherwise /proc shows the PINs to this user's processes as long as this one
  // runs, and children inherit them.
  ftruncateSync(0);
  closeSync(0);
  openSync('/dev/null', 'r');
  return new Map(given.map(([label, pin]) => [label, new Secret(pin)]));
}

let isUnrepeatable = inherited.size > 0;

/** Whether a new process would need custodians, or whoever started this process, to get its PINs. */
export function hasUnrepeatablePins(): boolean {
  return isUnrepeatable;
}

/** @param unrepeatable true if the PIN cannot be read from its source again */
export function keepPin(label: string, pin: Secret<string>, unrepeatable: boolean): void {
  pins.set(label, pin);
  isUnrepeatable ||= unrepeatable;
}

export function inheritedPin(label: string): Secret<string> | undefined {
  return inherited.get(label);
}

/**
 * Executes this program again in the same process, with the same arguments. Close everything first, because
 * no code runs after a successful call.
 * @throws the system's error; this process then continues
 */
export function restartInPlace(): void {
  const name = `/dev/shm/holdfast-${process.pid}`;
  const memory = openSync(name, 'wx+', 0o600);
  unlinkSync(name);
  writeSync(memory, JSON.stringify([...pins].map(([label, pin]) => [label, pin.reveal()])));
  closeSync(0);
  // Takes the lowest free descriptor, which is standard input. Node lets the next image inherit only the
  // descriptors 0, 1 and 2.
  openSync(`/proc/self/fd/${memory}`, 'r+');
  process.execve?.(process.execPath, [process.execPath, ...process.execArgv, ...process.argv.slice(1)], {
    ...(process.env as Record<string, string>),
    [PINS_ON_STDIN]: '1',
  });
}
