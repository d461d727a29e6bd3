/**
 * The log of a long-running program, on standard error. Writing never blocks: a program that blocks on a
 * full pipe answers no requests and cannot even shut down. Lines that do not fit into the buffer are dropped
 * and counted.
 */
import { type Logger, type LoggerOptions, pino } from 'pino';
import { escapeInvisibleJson } from '#protocol/base';
import { withPriority } from '../terminal/report.ts';

/** How many bytes to buffer for a slow reader. */
const WAITING_BYTES_MAX = 1_048_576;

/**
 * The part of standard error that a log uses. Node writes what the reader accepts, and buffers the rest.
 */
export type Out = Pick<NodeJS.WriteStream, 'write' | 'writableLength' | 'on'>;

export interface LogOutput {
  readonly logger: Logger;
  /** Number of lines lost since this program started. */
  readonly dropped: number;
}

export function openLogOutput(options: LoggerOptions, out: Out = process.stderr): LogOutput {
  let dropped = 0;
  let reported = 0;
  // The disk of the log may be full, or its reader gone. That must not end the program.
  out.on('error', () => {
    dropped += 1;
  });
  const write = (line: string): void => {
    if (out.writableLength + line.length <= WAITING_BYTES_MAX) out.write(line);
    else dropped += 1;
  };
  const logger = pino(options, {
    write(line: string) {
      // Escape invisible characters, because people read logs in terminals, and lines may quote untrusted
      // text.
      write(withPriority(escapeInvisibleJson(line), Number(/^\{"level":(\d+)/.exec(line)?.[1])));
      if (dropped === reported || out.writableLength > 0) return;
      reported = dropped;
      logger.warn({ lines: dropped }, 'lines of this trace were dropped, because nothing read them');
    },
  });
  return {
    logger,
    get dropped() {
      return dropped;
    },
  };
}
