/**
 * Runs commands as root on another machine, through the system's `ssh` with the user's own configuration. All commands
 * share one connection and one shell, so a lock that the shell takes lasts until the connection ends.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream, statSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { say } from '#platform/output';
import { fail, utf8 } from '#protocol/base';

/**
 * The remote shell ends after this long without a command, or without a further chunk of a file, so that a vanished
 * laptop does not keep its lock.
 */
export const IDLE_SECONDS = 120;
const CHUNK_BYTES = 1 << 20;
/** How long the remote shell gets to clean up and to free its lock, before the connection is cut. */
const CLOSING_MS = 5000;
/** With a jump host, the cause of a failure is some lines before ssh's last. */
const REASON_LINES = 3;

/** Runs its arguments as root. sudo cannot ask for a password, because the connection has no terminal. */
const AS_ROOT = 'if [ "$(id -u)" = 0 ]; then exec "$@"; else exec sudo -n "$@"; fi';
/** Each line of the input is a command in base64. `read` takes no byte beyond its line, so a file can follow it. */
const readCommands = (idleSeconds: number): string =>
  `while line=$(timeout ${idleSeconds} sh -c "read -r l && echo \\$l"); do eval "$(echo "$line" | base64 -d)"; done`;

export const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

const asRoot = (script: string): string => `sh -c ${quoted(AS_ROOT)} sh sh -c ${quoted(script)}`;

export interface CommandResult {
  readonly status: number;
  /** Standard output and standard error. */
  readonly output: string;
}

export class RemoteShell {
  readonly #destination: string;
  readonly #ssh: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string>;
  readonly #closed: Promise<unknown>;
  /** Marks the end of a command's output. */
  readonly #marker = randomUUID();
  readonly #keepAlive: NodeJS.Timeout;
  readonly #idleSeconds: number;
  /** What ssh, and the remote shell itself, have written to standard error. */
  readonly #messages: string[] = [];
  #isBusy = false;
  #hasAnswered = false;

  constructor(destination: string, idleSeconds = IDLE_SECONDS) {
    this.#destination = destination;
    this.#idleSeconds = idleSeconds;
    const options = ['-T', '-o', 'ServerAliveInterval=30'];
    this.#ssh = spawn('ssh', [...options, '--', destination, asRoot(readCommands(idleSeconds))]);
    this.#closed = once(this.#ssh, 'close').catch(({ message }: Error) => {
      this.#messages.push(message);
    });
    // Show it at once, and also without the end of its line: a server may wait until the admin has visited an address.
    this.#ssh.stderr.setEncoding('utf8').on('data', (text: string) => {
      for (const line of text.match(/[^\r\n]+/g) ?? []) {
        this.#messages.push(line);
        say(`${destination}: ${line}`);
      }
    });
    // A broken pipe also ends the output, and `#readResult` reports that with ssh's own words.
    this.#ssh.stdin.on('error', () => undefined);
    this.#lines = createInterface({ input: this.#ssh.stdout })[Symbol.asyncIterator]();
    this.#keepAlive = setInterval(
      () => {
        if (!this.#isBusy) this.#ssh.stdin.write('\n');
      },
      (idleSeconds * 1000) / 4,
    ).unref();
  }

  /**
   * Runs a command in the shell itself, so `exit`, `cd` and `exec` outlast it unless they are in parentheses.
   * @param onLine gets the output as it arrives
   * @throws `unreachable` if the connection ends
   */
  run(command: string, onLine?: (line: string) => void): Promise<CommandResult> {
    this.#send(`{ ${command}\n} </dev/null 2>&1`);
    return this.#readResult(onLine);
  }

  /**
   * As `run`, for a command that must succeed.
   * @returns its output
   */
  async read(command: string): Promise<string> {
    const { status, output } = await this.run(command);
    if (status !== 0) fail('path', `${this.#destination}: ${output}`);
    return output;
  }

  /** As `read`, for a command with more output than the connection buffers. Its exit code is ignored. */
  readLong(command: string): Promise<string> {
    // Without the time limit, the write to a vanished laptop would block the shell, which has the lock.
    return this.read(
      `(output=$(${command}); printf %s "$output" | timeout ${this.#idleSeconds} cat) || exit`,
    );
  }

  /** Has the shell run a command when it ends, for whatever cause but a power cut. It still has its lock then. */
  async atExit(command: string): Promise<void> {
    await this.run(`trap ${quoted(command)} EXIT; trap 'exit 1' HUP PIPE TERM`);
  }

  /** @returns the text of a file, or undefined if it is missing or empty */
  async readFile(file: string): Promise<string | undefined> {
    const text = await this.read(`[ ! -e ${file} ] || cat ${file}`);
    return text === '' ? undefined : text;
  }

  /** Copies a file, with the time of its last change. The folder above `to` must exist. */
  async upload(from: string, to: string): Promise<void> {
    const { size, mtimeMs } = statSync(from);
    // End the shell if a chunk does not come, or cannot be written. Otherwise it would take the rest for commands.
    const receive = `timeout ${this.#idleSeconds} head -c $((left < ${CHUNK_BYTES} ? left : ${CHUNK_BYTES}))`;
    const file = quoted(to);
    this.#send(
      [
        `true >${file} || exit`,
        `left=${size}`,
        `while [ $left -gt 0 ]; do ${receive} >>${file} || exit; left=$((left - ${CHUNK_BYTES})); done`,
        `touch -d @${Math.floor(mtimeMs / 1000)} ${file}`,
      ].join('; '),
    );
    if (size > 0) await this.#sendBytes(from, size);
    await this.#readResult();
  }

  /**
   * Runs a command over a second connection, at this terminal, so that custodians can type their cards.
   * @returns its exit code
   */
  async interact(command: string): Promise<number> {
    const ssh = spawn('ssh', ['-t', '--', this.#destination, asRoot(command)], { stdio: 'inherit' });
    const [status] = await once(ssh, 'close');
    return status ?? 1;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#keepAlive);
    this.#ssh.stdin.end();
    await Promise.race([this.#closed, sleep(CLOSING_MS, undefined, { ref: false })]);
    this.#ssh.kill();
    await this.#closed;
  }

  #send(command: string): void {
    this.#isBusy = true;
    const marked = `${command}; printf '\\n%s %s\\n' ${this.#marker} $?`;
    this.#ssh.stdin.write(`${utf8(marked).toBase64()}\n`);
  }

  /** Stops at a broken pipe, which `#readResult` then reports. */
  async #sendBytes(file: string, size: number): Promise<void> {
    for await (const piece of createReadStream(file, { end: size - 1 })) {
      const error = await new Promise((resolve) => this.#ssh.stdin.write(piece, resolve));
      if (error) return;
    }
  }

  async #readResult(onLine?: (line: string) => void): Promise<CommandResult> {
    const lines: string[] = [];
    for (;;) {
      const { done, value: line } = await this.#lines.next();
      if (done) {
        await this.#closed;
        const reason = this.#messages.slice(-REASON_LINES).join('; ') || 'the connection has ended';
        // ssh passes on the exit code of the remote shell, which ends with 1 if it cannot write a file.
        if (this.#hasAnswered && this.#ssh.exitCode === 1) fail('path', `${this.#destination}: ${reason}`);
        fail('unreachable', `ssh ${this.#destination}: ${reason}`);
      }
      if (line.startsWith(this.#marker)) {
        this.#isBusy = false;
        this.#hasAnswered = true;
        return { status: Number(line.slice(this.#marker.length)), output: lines.join('\n') };
      }
      if (line === '') continue;
      lines.push(line);
      onLine?.(line);
    }
  }
}
