/** Plays a list of calls to an embedded script, and records the messages of both sides. */
import { type Answer, type Callbacks, EmbeddedHost, type Request } from './host.ts';
import { passkeyCallbacks } from './passkeys.ts';

/** In calls and answers, it stands for the random code that the script has shown last. */
export const SHOWN_CODE = '<shown code>';

export interface Call extends Request {
  readonly isAborted?: boolean;
}

interface Exchange {
  readonly call: Call;
  readonly answer: Answer;
}

export interface Conversation {
  readonly exchanges: readonly Exchange[];
  readonly requests: readonly Request[];
}

const replaceIn = <T>(value: T, from: string, to: string): T =>
  JSON.parse(JSON.stringify(value).replaceAll(from, to));

export async function converse(
  script: string,
  calls: readonly Call[],
  callbacks: Callbacks,
  clock = Date.now,
): Promise<Conversation> {
  let shown = SHOWN_CODE;
  const show = (code: string): void => {
    shown = code;
  };
  const host = new EmbeddedHost(script, { ...callbacks, ...passkeyCallbacks(), show }, clock);
  const exchanges: Exchange[] = [];
  for (const call of calls) {
    const answering = host.call(call.method, ...replaceIn(call.params, SHOWN_CODE, shown));
    if (call.isAborted) host.abortLastCall();
    const answer = await answering;
    exchanges.push({ call, answer: replaceIn(answer, shown, SHOWN_CODE) });
  }
  return { exchanges, requests: host.requests };
}

/** The paths and JSON types of a value, as lines such as `http.params.0.url: string`. */
export function shapeOf(value: unknown, path: string): string[] {
  if (value === null) return [`${path}: null`];
  if (typeof value !== 'object') return [`${path}: ${typeof value}`];
  const members = Object.entries(value).flatMap(([name, member]) => shapeOf(member, `${path}.${name}`));
  return [`${path}: ${Array.isArray(value) ? 'array' : 'object'}`, ...members];
}
