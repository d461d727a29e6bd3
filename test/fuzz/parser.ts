/**
 * The rule for every parser of outside bytes (invariant 5), for fuzzing and for replaying kept inputs. A parser
 * reads a value and can encode it again, or refuses with one of its codes, in bounded time and with a short
 * message.
 */
import { fromUtf8, toHex, utf8 } from '../../src/protocol/base/bytes.ts';
import { type Code, HoldfastError } from '../../src/protocol/base/errors.ts';

export interface Parser {
  /** Valid inputs to begin with. */
  seeds(): readonly Input[] | Promise<readonly Input[]>;
  /** @returns what was read, encoded again, or undefined if it was refused without an error */
  read(bytes: Uint8Array): Input | undefined | Promise<Input | undefined>;
  /**
   * `one`: an input is read only in its single encoding. `many`: the new encoding reads and encodes the same.
   */
  readonly spelling: 'one' | 'many';
  /** The codes with which it refuses. */
  readonly refuses: readonly Code[];
}

export type Input = Uint8Array | string;

export const asBytes = (input: Input): Uint8Array => (typeof input === 'string' ? utf8(input) : input);

/** Reads text from bytes as the program does. */
export const textOf = fromUtf8;

/** Reads JSON from bytes as the program does, before a schema checks it. */
export function jsonOf(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(fromUtf8(bytes));
  } catch (error) {
    throw error instanceof HoldfastError ? error : new HoldfastError('malformed', 'no JSON');
  }
}

const MESSAGE_LENGTH_MAX = 1024;
const INPUT_BYTES_SHOWN = 4096;

/** A violation of the rule, with the input that shows it. */
class Broken extends Error {
  constructor(why: string, input: Uint8Array, cause?: unknown) {
    super(`${why}\n  input: ${toHex(input.subarray(0, INPUT_BYTES_SHOWN))}`, { cause });
  }
}

/** @returns whether the input was read @throws `Broken` */
export async function hold(parser: Parser, input: Uint8Array): Promise<boolean> {
  const rule = holding(parser, input);
  let step = rule.next();
  while (!step.done) {
    const reading = (async () => parser.read(step.value as Uint8Array))();
    step = rule.next(
      await reading.catch((error: unknown) => refused(parser, step.value as Uint8Array, error)),
    );
  }
  return step.value;
}

/** Does the same with a parser that returns no promise. A fuzzer tries many more inputs in that way. */
export function holdAtOnce(parser: Parser, input: Uint8Array): boolean {
  const rule = holding(parser, input);
  let step = rule.next();
  while (!step.done) {
    let value: Input | undefined;
    try {
      value = parser.read(step.value) as Input | undefined;
    } catch (error) {
      refused(parser, step.value, error);
    }
    step = rule.next(value);
  }
  return step.value;
}

/** Yields what to read, and expects what was read, encoded again. */
function* holding(parser: Parser, input: Uint8Array): Generator<Uint8Array, boolean, Input | undefined> {
  const read = yield input;
  if (read === undefined) return false;
  const spelled = asBytes(read);
  if (parser.spelling === 'one') {
    if (!same(spelled, input))
      throw new Broken(`another spelling was read; it is spelled ${toHex(spelled)}`, input);
    return true;
  }
  const again = yield spelled;
  if (again === undefined || !same(asBytes(again), spelled))
    throw new Broken(`what was read spells what reads otherwise: ${toHex(spelled)}`, input);
  return true;
}

/** @throws `Broken` if a parser may not end like this */
function refused(parser: Parser, input: Uint8Array, error: unknown): undefined {
  if (!(error instanceof HoldfastError))
    throw new Broken(`it threw what is no refusal: ${String(error)}`, input, error);
  if (!parser.refuses.includes(error.code))
    throw new Broken(`it refused with ${error.code}: ${error.message}`, input, error);
  if (error.message.length > MESSAGE_LENGTH_MAX)
    throw new Broken(`its message has ${error.message.length} letters`, input, error);
}

function same(one: Uint8Array, other: Uint8Array): boolean {
  return one.length === other.length && one.every((byte, i) => byte === other[i]);
}
