/** A login as the CLI and the web client store it. */
import * as v from '#protocol/schema';

export const loginJson = v.renamed(
  { pass: 'accessToken' },
  v.strictObject({
    pass: v.string(),
    untilMs: v.number(),
    refresh: v.exactOptional(v.string()),
    name: v.string(),
    subject: v.exactOptional(v.string()),
    endAt: v.exactOptional(v.string()),
  }),
);
