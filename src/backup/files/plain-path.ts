/** Formats paths for messages. */
import { plainLine } from '#platform/output';

const SHOWN = 160;

/** Shortens a path, which can have thousands of characters, and escapes control characters. */
export function plainPath(path: string): string {
  const shown = path.length <= SHOWN ? path : `${path.slice(0, SHOWN / 2)}...${path.slice(-SHOWN / 2)}`;
  return plainLine(shown);
}
