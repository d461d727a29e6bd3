/** The service that receives account events from the nodes (docs/integrate/support.md). It keeps all of them. */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../../src/operator/local/ports.ts';
import { fail } from '../../src/protocol/base/errors.ts';
import type { TestFleet } from '../../test/e2e/fleet.ts';
import { end } from '../../test/end.ts';
import { PYTHON } from '../../test/python.ts';

const RECEIVER = join(import.meta.dirname, '../../examples/notice_receiver.py');

interface Told {
  /** All nodes give an event the same id. */
  readonly id: string;
  readonly person: string;
  /** `passcode`, for example. */
  readonly way: string;
  readonly event: string;
  readonly generation: number;
  /** The number of a guess. */
  readonly attempt: number;
}

export class EventService {
  readonly #folder = mkdtempSync(join(tmpdir(), 'holdfast-torture-events-'));
  readonly #port: number;
  readonly #people: readonly string[];
  #command: readonly string[] = [];
  #process: ChildProcess | undefined;

  private constructor(port: number, people: readonly string[]) {
    this.#port = port;
    this.#people = people;
  }

  /** Chooses its address, which the nodes must know before they start. */
  static async prepare(people: readonly string[]): Promise<EventService> {
    const [port = fail('alarm', 'there is no free port')] = await freePorts(1);
    return new EventService(port, people);
  }

  get url(): string {
    return `http://127.0.0.1:${this.#port}/events`;
  }

  start(fleet: TestFleet): void {
    const issuer = String(fleet.config('accounts')['issuer']);
    this.#command = [
      RECEIVER,
      join(fleet.folder, 'fleet-entry.json'),
      this.#log,
      `${this.#port}`,
      issuer,
      ...this.#people,
    ];
    this.restart();
  }

  restart(): void {
    this.#process = spawn(PYTHON, this.#command, { stdio: 'ignore' });
  }

  kill(): Promise<void> {
    return end(this.#process);
  }

  get told(): readonly Told[] {
    if (!existsSync(this.#log)) return [];
    const lines = readFileSync(this.#log, 'utf8').split('\n').filter(Boolean);
    const all = lines.map((line) => JSON.parse(line) as Told);
    return all.map(({ id, person, way: method, event, generation, attempt }) => ({
      id,
      person,
      way: method,
      event,
      generation,
      attempt,
    }));
  }

  async end(): Promise<void> {
    await this.kill();
    rmSync(this.#folder, { recursive: true });
  }

  get #log(): string {
    return join(this.#folder, 'told.jsonl');
  }
}
