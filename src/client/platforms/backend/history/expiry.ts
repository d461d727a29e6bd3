/** Warns the developer if a bucket keeps old versions for ever. What a person deletes would then never leave it. */
import { element } from '../../../history/storage/xml.ts';
import { isRetryable } from '../../../vault/transport/retryable.ts';
import type { Bucket } from './bucket.ts';

const PATIENCE_MS = 3000;
const CONSEQUENCE = 'what your users delete stays in the bucket until they do';

/** Tells whether a lifecycle rule expires every old version below this prefix. */
function expiresOldVersions(rule: string, prefix: string): boolean {
  const isNarrowed =
    /<(Tag|ObjectSize\w+Than)>/.test(rule) || Number(element(rule, 'NewerNoncurrentVersions')) > 0;
  return (
    element(rule, 'Status') === 'Enabled' &&
    /<NoncurrentVersionExpiration>(?:(?!<\/NoncurrentVersionExpiration>).)*<NoncurrentDays>/s.test(rule) &&
    prefix.startsWith(element(rule, 'Prefix') ?? '') &&
    !isNarrowed
  );
}

export class ExpiryCheck {
  readonly #bucket: Bucket;
  #hasAsked = false;

  constructor(bucket: Bucket) {
    this.#bucket = bucket;
  }

  /** Asks the bucket once in the handler's life, and never fails. */
  async warnOnce(prefix: string): Promise<void> {
    if (this.#hasAsked) return;
    this.#hasAsked = true;
    const warning = await this.#findProblem(prefix);
    // biome-ignore lint/suspicious/noConsole: only the developer can mend the bucket, and no device needs to know.
    if (warning !== undefined) console.warn(`historyHandler: ${warning}`);
  }

  async #findProblem(prefix: string): Promise<string | undefined> {
    const signal = AbortSignal.timeout(PATIENCE_MS);
    try {
      if ((await this.#bucket.lifecycleRules(signal)).some((rule) => expiresOldVersions(rule, prefix)))
        return undefined;
      return `old versions never expire in this bucket, and ${CONSEQUENCE}: add a lifecycle rule with NoncurrentVersionExpiration`;
    } catch (error) {
      if (!isRetryable(error) && !signal.aborted)
        return `cannot tell whether old versions expire in this bucket, and ${CONSEQUENCE}: allow s3:GetLifecycleConfiguration`;
      this.#hasAsked = false;
      return undefined;
    }
  }
}
