/**
 * Keeps unfinished guesses in the tab, and everything else that a client must not lose in the browser's
 * database.
 *
 * After a reload the same passcode continues its guess, and is not counted twice. When the tab is closed, the
 * guess is forgotten. (Attack: on a shared computer, the blind of a guess that stayed in the database tests
 * passcodes offline.)
 */

import type { Id } from '#protocol/base';
import { type MemoStore, parseMemo, spellMemo } from '../memo-store.ts';

const nameOf = (slot: Id): string => `guess ${slot}`;

export const keepingGuessesInTab = (memos: MemoStore): MemoStore => ({
  load: async (slot) => {
    const text = sessionStorage.getItem(nameOf(slot));
    return { ...(await memos.load(slot)), ...(text !== null && parseMemo(text)) };
  },
  save: async (slot, { attempt, ...rest }) => {
    if (attempt === undefined) sessionStorage.removeItem(nameOf(slot));
    else sessionStorage.setItem(nameOf(slot), spellMemo({ attempt }));
    await memos.save(slot, rest);
  },
});
