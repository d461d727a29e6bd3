/** Leaves out the scenarios that cannot run in a browser. */
import type * as Vitest from 'vitest';

/** Node's files and hooks, and the calls whose functions or results cannot pass between two programs. */
const NEEDS_NODE =
  /\.(folder|path|onWrite|onRead|disk|leaveNoRoomForFiles|killedAfter\w*|isLentClosed|subscribe|open)\b|onProgress|\b(App|Backups|openBackups)\b|database:/;

type Define = (name: string, body: (...given: unknown[]) => unknown) => void;

export function onlyPortable({ it, describe }: typeof Vitest) {
  const filtered =
    (define: Define): Define =>
    (name, body) => {
      if (!NEEDS_NODE.test(String(body))) define(name, body);
    };
  const each = (cases: readonly unknown[]) => filtered(it.each(cases) as Define);
  return { it: Object.assign(filtered(it), { each }), describe };
}
