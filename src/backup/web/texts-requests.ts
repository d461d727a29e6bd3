/** The texts about pending changes, a part of texts.ts. */
import type { PendingRequest } from '#client';
import { sentence } from '#protocol/base';
import { nameRequest } from '../device/format-requests.ts';

const day = new Intl.DateTimeFormat('en', { dateStyle: 'medium' });
const minute = new Intl.DateTimeFormat('en', { dateStyle: 'medium', timeStyle: 'short' });

export function announcedText(request: PendingRequest, nowMs: number): string {
  const when = request.earliestMs > nowMs ? `by ${minute.format(request.earliestMs)}` : 'now';
  const requested = sentence(`${nameRequest(request)} was requested on ${day.format(request.announcedMs)}`);
  return `${requested} If it was not you, cancel it ${when} to keep your backups safe.`;
}
