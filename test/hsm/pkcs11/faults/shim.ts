/**
 * SoftHSM behind a module that fails when a test says so (shim.c): as an HSM does that is unplugged, hangs,
 * or drops its sessions.
 */
import { execFileSync } from 'node:child_process';
import { closeSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { SOFTHSM } from '../softhsm.ts';

const ACTIONS = [
  'none',
  'answer',
  'answer-after',
  'hang',
  'close-sessions',
  'log-out',
  'abort',
  'refuse-with',
] as const;

const ALWAYS = 0xffffffff;
/** The offset of `times` in `struct fault`, which the module counts down. */
const TIMES_AT = 40;

export interface Fault {
  /** As `C_Sign`; any function when it is missing. */
  readonly function?: string;
  /**
   * `answer`: the call is not made, and `value` is its return code; `answer-after`: the same, but the call is
   * made; `hang`: for `value` milliseconds; `close-sessions` and `log-out`: of all slots, before the call is
   * made; `abort`: the process dies; `refuse-with`: the call is made, and `value` replaces any error.
   */
  readonly action: (typeof ACTIONS)[number];
  /** Calls that pass first. */
  readonly after?: number;
  /** Calls that fail then; all of them when it is missing. */
  readonly times?: number;
  readonly value?: number;
}

/** A call that does not return for an hour. */
export const SILENCE: Fault = { action: 'hang', value: 3_600_000 };

export class Shim {
  /** For the configuration of a token. */
  readonly module: string;
  readonly #faults: string;
  #times = 0;

  /** @param folder where it is built: one for each process, since all that load it fail alike */
  constructor(folder: string) {
    this.module = compile('shim.c', join(folder, 'shim.so'));
    this.#faults = `${this.module}.faults`;
    writeFileSync(this.#faults, spell({ action: 'none' }));
  }

  /** From now on, in every process that has loaded it. */
  set(fault: Fault): void {
    const file = openSync(this.#faults, 'r+');
    writeSync(file, spell(fault), 0, undefined, 0);
    closeSync(file);
    this.#times = fault.times ?? ALWAYS;
  }

  /** Whether a call has failed since `set`. */
  get hasFailed(): boolean {
    return readFileSync(this.#faults).readUInt32LE(TIMES_AT) < this.#times;
  }

  heal(): void {
    this.set({ action: 'none' });
  }
}

/** Compiles a module of this folder that stands in front of SoftHSM. @returns `module` */
export function compile(
  source: string,
  module: string,
  defined: Readonly<Record<string, string>> = {},
): string {
  const headers = join(import.meta.dirname, '../../../../node_modules/pkcs11js/includes/pkcs11');
  const macros = Object.entries({ ...defined, MODULE: JSON.stringify(SOFTHSM) }).map(
    ([name, value]) => `-D${name}=${value}`,
  );
  const flags = ['-shared', '-fPIC', '-O1', '-Wall', '-Werror', `-I${headers}`, ...macros];
  execFileSync('cc', [...flags, '-o', module, join(import.meta.dirname, source)], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  return module;
}

/** `struct fault` of shim.c. */
function spell({ function: name = '', action, after = 0, times = ALWAYS, value = 0 }: Fault): Buffer {
  const bytes = Buffer.alloc(48);
  bytes.write(name, 'latin1');
  for (const [i, one] of [ACTIONS.indexOf(action), after, times, value].entries())
    bytes.writeUInt32LE(one, 32 + 4 * i);
  return bytes;
}
