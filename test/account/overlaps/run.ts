/** Runs one scenario on a fleet of its own, and checks the invariants after each call. */
import { type ConnectOptions, HoldfastError } from '../../../src/client/index.ts';
import { nativeArgon2id } from '../../../src/client/platforms/node/argon2id.ts';
import { useTimer } from '../../../src/client/vault/transport/abort.ts';
import { Connection } from './connection.ts';
import { LaggingFleet } from './fleet.ts';
import { type Call, History } from './history.ts';
import { findViolation } from './invariants.ts';
import { Person, type Request } from './person.ts';
import { requiredResult } from './progress.ts';
import type { CallStep, Step } from './steps.ts';

const USER = 'dana';

/** A native Argon2id with little memory. That of `MemoryFleet` also uses little, but runs in JavaScript. */
const argon2id: ConnectOptions['argon2id'] = (password, salt, given) =>
  nativeArgon2id(password, salt, { ...given, memoryKiB: 64 });

export interface Failure {
  readonly steps: readonly Step[];
  readonly violation: string;
  /** The result of each call, for the report. */
  readonly log: readonly string[];
}

class Violation extends Error {}

class Run {
  readonly log: string[] = [];
  readonly #fleet: LaggingFleet;
  readonly #person = new Person();
  readonly #history = new History((owner) => this.#person.keyWithOwner(owner));
  readonly #calls: Call[] = [];
  /** The devices whose call is paused. */
  readonly #paused: string[] = [];
  #lastFailureMs = -Infinity;
  #wasInterrupted = false;

  constructor(size: 3 | 5) {
    this.#fleet = new LaggingFleet(size);
    useTimer((wake, ms) => {
      this.#fleet.memory.advance(ms);
      setImmediate(wake);
      return () => undefined;
    });
  }

  async play(steps: readonly Step[]): Promise<void> {
    for (const step of steps) {
      if ('action' in step) await this.#act(step);
      else {
        this.#fleet.cause(step);
        this.#note(step.event);
      }
    }
  }

  async #act(step: CallStep): Promise<void> {
    // Skip the step: a device's calls run one at a time, so this one would wait for ever.
    if (step.device !== 'new' && this.#paused.includes(step.device)) return;
    const device = this.#person.device(step.device);
    const typed = this.#history.passcodeAt()?.author.stores?.passcode ?? 0;
    const request = this.#person.prepare(device, step.action, typed);
    let meanwhile = step.pause?.meanwhile ?? [];
    const overlap = async (): Promise<void> => {
      const steps = meanwhile;
      meanwhile = [];
      this.#paused.push(step.device);
      await this.play(steps);
      this.#paused.pop();
    };
    const call = request && (await this.#call(step, device, request, overlap));
    this.#check();
    if (request && call?.error && step.isRepeated) {
      const { pause: _, interruption: __, ...plain } = step;
      await this.#call(plain, device, request, overlap, true);
      this.#check();
    }
    await this.play(meanwhile);
  }

  async #call(
    step: CallStep,
    device: ReturnType<Person['device']>,
    request: Request,
    overlap: () => Promise<void>,
    isRepetition = false,
  ): Promise<Call> {
    const { memory, isDegraded, isRetiring } = this.#fleet;
    const connection = new Connection(this.#fleet, this.#history, memory.optionsFor(USER).fetch);
    // `connect` passes `first` on to the low-level client, which would otherwise begin at a random node.
    const options = {
      storage: device.storage,
      fetch: connection.fetch,
      argon2id,
      first: step.coordinator ?? 0,
    };
    const vault = await memory.connect(USER, options as Partial<ConnectOptions>);
    const call: Call = { ...request, device: step.device, startedAt: this.#history.now };
    const isUndisturbed = !step.pause && !step.interruption && !isDegraded && this.#paused.length === 0;
    const circumstances = {
      isRetiring,
      isRepetition: isRepetition && !this.#wasInterrupted,
      sinceFailureMs: memory.nowMs - this.#lastFailureMs,
    };
    const required = isUndisturbed ? requiredResult(this.#history, call, circumstances) : undefined;
    this.#calls.push(call);
    connection.watch(call, step, overlap);
    try {
      call.result = await this.#person.perform(vault, device, request);
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code === 'alarm') throw error;
      call.result = error.code;
      call.error = { message: error.message, mayBeInForce: error.evidence['mayBeInForce'] === true };
      this.#lastFailureMs = memory.nowMs;
    }
    if (connection.exceptions.length > 0) throw connection.exceptions[0];
    this.#wasInterrupted ||= connection.isLost;
    const keys = [call.key, call.stores?.key].flatMap((key) => key ?? []);
    const cause = connection.isLost ? ' (interrupted)' : call.error ? ` (${call.error.message})` : '';
    this.#note(`${call.device}: ${call.action}(${[...new Set(keys)].join(', ')}): ${call.result}${cause}`);
    if (required !== undefined && call.result !== required) {
      this.#check();
      throw new Violation(`an undisturbed call works: ${call.action} gave ${call.result}, not ${required}`);
    }
    return call;
  }

  #check(): void {
    const violation = findViolation(this.#history, this.#calls);
    if (violation !== undefined) throw new Violation(violation);
  }

  #note(line: string): void {
    const items = this.#history.itemsAt().map(({ kind, key }) => `${kind} ${key}`);
    this.log.push(`${'  '.repeat(this.#paused.length)}${line} -> [${items.join(', ')}]`);
  }
}

export async function run(size: 3 | 5, steps: readonly Step[]): Promise<Failure | undefined> {
  const running = new Run(size);
  try {
    await running.play(steps);
    return undefined;
  } catch (error) {
    const violation = error instanceof Violation ? error.message : `exception: ${(error as Error).stack}`;
    return { steps, violation, log: running.log };
  }
}

/** Leaves out steps and faults, one at a time, while the scenario violates the same invariant. */
export async function shrink(size: 3 | 5, failure: Failure): Promise<Failure> {
  const invariantOf = ({ violation }: Failure) => violation.split(':')[0];
  for (const steps of simplifications(failure.steps)) {
    const smaller = await run(size, steps);
    if (smaller && invariantOf(smaller) === invariantOf(failure)) return shrink(size, smaller);
  }
  return failure;
}

function* simplifications(steps: readonly Step[]): Iterable<readonly Step[]> {
  for (const index of [...steps.keys()].reverse()) yield steps.toSpliced(index, 1);
  for (const [index, step] of steps.entries()) {
    if (!('action' in step)) continue;
    const { pause, interruption, ...plain } = step;
    if (interruption) yield steps.with(index, { ...plain, ...(pause && { pause }) });
    if (pause === undefined) continue;
    const unpaused = { ...plain, ...(interruption && { interruption }) };
    yield steps.toSpliced(index, 1, ...pause.meanwhile, unpaused);
    yield steps.toSpliced(index, 1, unpaused, ...pause.meanwhile);
    for (const meanwhile of simplifications(pause.meanwhile))
      yield steps.with(index, { ...step, pause: { ...pause, meanwhile } });
  }
}

export function report({ steps, violation, log }: Failure): string {
  const lines = [
    violation,
    ...steps.map((step) => `  ${JSON.stringify(step)},`),
    'in the order of their ends:',
  ];
  return [...lines, ...log.map((line) => `  ${line}`)].join('\n');
}
