/**
 * For an app's backend: verifies the notices that nodes post to its webhook, and turns them into one message for
 * each request by a person. `@holdfast/client/notices`.
 * @module client-notices
 */
export type { MessageKind } from './kinds.ts';
export { dueMessages, GATHER_MS, type NoticeMessage } from './messages.ts';
export { type NoticeService, type NoticeServiceOptions, noticeService } from './service.ts';
export { type NoticeDatabase, type NoticeStore, sqliteNoticeStore } from './store.ts';
export { accountIdOf, type Notice, type NoticeFleet, type NoticeHeaders, verifyNotices } from './verify.ts';
