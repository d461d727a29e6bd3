/** Reads what nodes answer at GET /ready. */

/**
 * Parses the JSON of an answer to GET /ready, and leaves its validation to the caller. It drops `standing`, which
 * duplicates `membership` in nodes of release 0.8. A fleet has such nodes during an upgrade.
 */
export function parseReadyJson(text: string): unknown {
  const answer: unknown = JSON.parse(text);
  if (typeof answer !== 'object' || answer === null || !('standing' in answer)) return answer;
  const { standing: _, ...rest } = answer;
  return rest;
}
