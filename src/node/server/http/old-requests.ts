/**
 * Tells clients of release 0.1 to update. Their request bodies (format 1) let a login take over an
 * account, so nodes refuse them: the one exception to the promise that programs keep working.
 */
import { fail, toBase64url, utf8 } from '#protocol/base';

const UPDATE =
  'this client is too old for this fleet: update Holdfast on this device. No guess was counted, and your key is safe';

/**
 * The tag of a format 1 registration, in base64url. It follows three length bytes, which are four characters.
 */
const FORMAT_1_TAG = toBase64url(utf8('holdfast/v1/registration'));
/** The base64url length of a format 1 element: a bare point of 33 bytes. The current format adds a proof. */
const FORMAT_1_ELEMENT_LETTERS = 44;

interface Body {
  readonly registration?: unknown;
  readonly standing?: { readonly registration?: unknown } | null;
  readonly element?: unknown;
}

/**
 * Refuses a request in format 1.
 * @param json the body of a request, not validated yet
 * @throws `malformed`. A 0.1 client shows the message of only a few codes, and treats the others as a node
 * that is down.
 */
export function refuseFormat1(json: unknown): void {
  const { registration, standing: activeRegistration, element } = (json ?? {}) as Body;
  const isOld = (text: unknown): boolean => typeof text === 'string' && text.startsWith(FORMAT_1_TAG, 4);
  if (
    isOld(registration) ||
    isOld(activeRegistration?.registration) ||
    (typeof element === 'string' && element.length === FORMAT_1_ELEMENT_LETTERS)
  )
    fail('malformed', UPDATE);
}

/**
 * Adds the update notice to a status answer, as the name of a JSON member. A status request is the same in
 * both formats, so it cannot be refused. But a 0.1 client cannot read the registration in the answer, sends
 * nothing further, and tells its user to try again later. Its error does show the name of an unknown JSON
 * member, and all later clients ignore such members (docs/spec/client.md).
 * @param answer an envelope with a registration, as JSON text
 */
export function withUpdateNotice(answer: string): string {
  return `${answer.slice(0, -1)},${JSON.stringify(`If you read this in an error, ${UPDATE}`)}:true}`;
}
