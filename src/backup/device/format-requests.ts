/** Formats pending changes for people: what was requested, when, and until when the owner can cancel it. */
import type { PendingRequest } from '#client';
import { formatDate, methodName } from './format.ts';

const list = new Intl.ListFormat('en');

/**
 * Names a request with the recovery method of each announcement, such as `a replacement of your passcode`.
 */
export function nameRequest({ kind, changes }: Pick<PendingRequest, 'kind' | 'changes'>): string {
  const methods = list.format(new Set(changes.map(({ method }) => methodName(method)).sort()));
  const isAt = (wanted: string): boolean => changes.some(({ method }) => method.kind === wanted);
  switch (kind) {
    case 'deletion':
      return `a ${isAt('passcode') ? 'reset or deletion' : 'deletion'} of your ${methods}`;
    case 'replacement':
      return `a replacement of your ${methods}`;
    case 'recovery':
      return 'a recovery with the help of your contacts';
    case 'unknown':
      return isAt('contacts')
        ? 'a recovery with the help of your contacts (or their deletion)'
        : `a replacement or deletion of your ${methods}`;
  }
}

/** Describes a request and its dates in one sentence, without a full stop. */
export function describeRequest(request: PendingRequest, nowMs: number): string {
  const when = request.earliestMs > nowMs ? `on ${formatDate(request.earliestMs)}` : 'at any moment';
  return `${nameRequest(request)} was requested on ${formatDate(request.announcedMs)}, and can take effect ${when}`;
}
