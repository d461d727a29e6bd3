/** Reads what nodes of any release answer at GET /ready. */

/**
 * Parses the JSON of an answer to GET /ready, and leaves its validation to the caller. Nodes of the earlier
 * release say `standing` for `membership`, and a fleet has nodes of both releases during an upgrade.
 */
export function parseReadyJson(text: string): unknown {
  const answer: unknown = JSON.parse(text);
  if (typeof answer !== 'object' || answer === null || !('standing' in answer)) return answer;
  const { standing, ...rest } = answer;
  return { membership: standing, ...rest };
}
