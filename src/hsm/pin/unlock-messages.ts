/**
 * The messages between the unlock socket (unlock-socket.ts) and a custodian (cards/unlock-client.ts), each one line
 * of JSON:
 *
 *   program    {"type":"holdfast/custody/v1","ceremony":...,"token":...,"given":[{"index","custodian"}],"needed":n}
 *   custodian  {"share":<a card, or the code on it>}            sends nothing to ask only for the state
 *   program    the state again, or {"error":{"code","message","evidence"}}
 */
import type { Socket } from 'node:net';
import { type Code, codes, fail } from '#protocol/base';
import * as v from '#protocol/schema';

export const CUSTODY_TYPE = 'holdfast/custody/v1';
/** Maximum length of a line, in characters. A card has about 500. */
const LINE_MAX = 4096;
/** How long to wait for a line. It can be short, because custodians type their card before they connect. */
export const IDLE_MS = 10_000;

/** How a host protects a stored PIN: with its TPM, or only with its disk's own protection. */
export const pinProtection = v.picklist(['tpm', 'disk']);
export type PinProtection = v.Output<typeof pinProtection>;

export const unlockState = v.strictObject({
  type: v.literal(CUSTODY_TYPE),
  ceremony: v.string(),
  token: v.string(),
  given: v.pipe(v.array(v.strictObject({ index: v.int(), custodian: v.string() })), v.readonly()),
  /** How many shares are needed. 0 until the first share arrives, which states the threshold. */
  needed: v.int(),
  /**
   * Present if the host will store the PIN. A command that cannot show this to the custodian refuses the
   * unknown field.
   */
  storesPin: v.optional(pinProtection),
});
export type UnlockState = v.Output<typeof unlockState>;

const code = v.picklist(Object.keys(codes) as [Code, ...Code[]]);
const evidence = v.dictionary(v.string(), v.union([v.string(), v.number(), v.boolean()]));
export const refusal = v.strictObject({ error: v.strictObject({ code, message: v.string(), evidence }) });
export const shareMessage = v.strictObject({ share: v.string() });

/** @throws `malformed` if the line is of another version, or not as documented */
export function readLine<T>(schema: v.Schema<T>, line: string): T {
  try {
    return v.parse(schema, JSON.parse(line));
  } catch (error) {
    return fail(
      'malformed',
      `expected a message in the format ${CUSTODY_TYPE}: the other end may run a different version`,
      {},
      error,
    );
  }
}

export const formatLine = (value: object): string => `${JSON.stringify(value)}\n`;

/** Returns a function that gives the next line, or undefined at the end of the stream. @throws `too-large` */
export function linesOf(socket: Socket): () => Promise<string | undefined> {
  const chunks: AsyncIterator<string> = socket.setEncoding('utf8')[Symbol.asyncIterator]();
  let text = '';
  return async () => {
    for (;;) {
      const end = text.indexOf('\n');
      if (end >= 0) {
        const line = text.slice(0, end);
        text = text.slice(end + 1);
        return line;
      }
      if (text.length > LINE_MAX) return fail('too-large', `a line has at most ${LINE_MAX} letters`);
      const { value, done } = await chunks.next();
      if (done) return undefined;
      text += value;
    }
  };
}
