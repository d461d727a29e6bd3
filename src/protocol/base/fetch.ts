/** Helpers for `fetch`: read a response up to a size limit, and explain a failed request. */
import { utf8 } from './bytes.ts';
import { fail } from './errors.ts';

/**
 * Reads the body of a response from an untrusted server, up to a limit, so that it cannot fill the memory.
 * @throws Error if the body has more than `bytesMax` bytes
 */
export async function readAtMost(
  response: Pick<Response, 'body'>,
  bytesMax: number,
  onChunk?: () => void,
): Promise<Uint8Array> {
  const tooLong = () => new Error(`its answer has more than ${bytesMax} bytes`);
  if (response.body === undefined) {
    // React Native's `fetch` has no streams, and has read the whole answer by now. Clients read only text.
    const bytes = utf8(await (response as Response).text());
    if (bytes.length > bytesMax) throw tooLong();
    return bytes;
  }
  const reader = response.body?.getReader();
  const chunks: Uint8Array[] = [];
  let length = 0;
  for (;;) {
    const step = await reader?.read();
    if (step === undefined || step.done) break;
    length += step.value.length;
    if (length > bytesMax) {
      await reader?.cancel();
      throw tooLong();
    }
    chunks.push(step.value);
    onChunk?.();
  }
  const whole = new Uint8Array(length);
  let at = 0;
  for (const chunk of chunks) {
    whole.set(chunk, at);
    at += chunk.length;
  }
  return whole;
}

/** Says why `fetch` failed. The error's message is only "fetch failed" or empty, so this reads its `cause`. */
export function whyFetchFailed(error: unknown): string {
  if (!(error instanceof Error)) return 'unknown';
  const { message, cause } = error;
  if (!(cause instanceof Error)) return message;
  const { code } = cause as { code?: string };
  if (code === 'CERT_NOT_YET_VALID' || code === 'CERT_HAS_EXPIRED')
    return `its TLS ${cause.message}, or the clock of this device is wrong`;
  // If a host has several addresses and all fail, the combined error has a code and no message.
  return `${message}: ${cause.message || code}`;
}

/**
 * Loads code on demand, which in a browser needs a network request.
 * @throws `unreachable`
 */
export function loadScript<T>(load: () => Promise<T>): Promise<T> {
  return load().catch((cause: unknown) =>
    fail('unreachable', `a script of the SDK did not load: ${cause}`, {}, cause),
  );
}
