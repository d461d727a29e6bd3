/**
 * The time of the page's server. Logins and nodes refuse what is dated minutes from now, and people's clocks
 * are often that wrong. The server is trusted anyway: it provides this code.
 */

/** The header has whole seconds, and the answer took a while. */
const TOLERANCE_MS = 30_000;

let skewMs = 0;

export const now = (): number => Date.now() + skewMs;

/**
 * Corrects the page's clock from a server's response.
 * @param headers of an answer that has just arrived @returns how many seconds the device's clock is behind
 */
export function setClock(headers: Headers): number {
  // A cache keeps the date of the original answer, and says how old that is (RFC 9111, section 5.1).
  const serverMs = Date.parse(headers.get('date') ?? '') + 1000 * Number(headers.get('age'));
  const behindMs = serverMs - Date.now();
  skewMs = Math.abs(behindMs) > TOLERANCE_MS ? behindMs : 0;
  return Math.round(skewMs / 1000);
}
