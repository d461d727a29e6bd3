/**
 * Chooses what an error shows to a person. With `--json` a program gets all evidence, and the registry's next
 * step.
 */
import { type Code, codes, type Evidence, type HoldfastError } from '#protocol/base';

/** @returns an empty text if there is nothing to add */
export function nextStep(code: Code): string {
  return codes[code].forPerson ?? codes[code].next;
}

/** Evidence that only a program can use, or that the message has in words. */
const JSON_ONLY = new Set(['generation', 'guessesLeft', 'allowedAt', 'call']);

/** Returns the evidence that tells a person more than the message does. */
export function detailsOf({ code, message, evidence }: HoldfastError): Evidence {
  const isInMessage = (name: string, value: Evidence[string]): boolean =>
    (typeof value === 'boolean' && (name === 'sure' || name === 'pin')) ||
    message.includes(`${name} ${value}`) ||
    (name === 'code' && 'call' in evidence) ||
    (name === 'cause' && message.includes('cannot be read: ')) ||
    (name === 'secondsLeft' &&
      (value === 0 || 'allowedAt' in evidence || code === 'cooling-off' || message.includes('the clock')));
  return Object.fromEntries(
    Object.entries(evidence).filter(([name, value]) => !JSON_ONLY.has(name) && !isInMessage(name, value)),
  );
}
