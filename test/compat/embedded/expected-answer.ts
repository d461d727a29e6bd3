/** Turns a recorded answer into what a later script must answer. */
import { expect } from 'vitest';
import type { Answer, Request } from './host.ts';

/** Of these members only the type is fixed: they are wording, or depend on the moment. */
const VARYING = new Set(['message', 'waitMs']);

export function expectedAnswer({ method }: Request, recorded: Answer): object {
  if (method === 'generateKey') return { ...recorded, result: expect.stringMatching(/^[0-9a-f]{64}$/) };
  return JSON.parse(JSON.stringify(recorded), (name, value) =>
    VARYING.has(name) ? expect.any(value.constructor) : value,
  );
}
