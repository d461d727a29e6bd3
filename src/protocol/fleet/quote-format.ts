/** A quote of an appliance, as it is sent. trust/quote.ts checks it. Bytes are in base64url. */
import * as v from '../base/schema.ts';

const bytes = v.pipe(v.text(512), v.regex(/^[\w-]*$/));
export const quoteSchema = v.strictObject({
  statement: v.text(32 * 1024),
  /** The values of FIRMWARE_PCRS and IMAGE_PCRS. */
  pcrs: bytes,
  /** TPMS_ATTEST. */
  attest: bytes,
  /** r || s. */
  signature: bytes,
});
export type Quote = v.Output<typeof quoteSchema>;
