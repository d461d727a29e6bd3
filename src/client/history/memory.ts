/** Frees buffers early, to limit the memory that a transfer uses. */

/** The smallest buffer that is freed early. For smaller ones, freeing costs more than it saves. */
const WORTH_FREEING_BYTES = 2048;

/**
 * Chromium keeps the memory of a buffer from `fetch`, a file or WebCrypto until it collects garbage. After a transfer it no
 * longer counts that memory, and so collects too late.
 */
const IS_BROWSER = 'isSecureContext' in globalThis;

/**
 * Frees a buffer at once. The caller must hold the only reference to it. Waiting for the garbage collector would
 * let a hundred megabytes accumulate.
 */
export function free(bytes: Uint8Array): void {
  if (IS_BROWSER || bytes.length < WORTH_FREEING_BYTES || bytes.length !== bytes.buffer.byteLength) return;
  try {
    (bytes.buffer as ArrayBuffer).transfer(0);
  } catch {
    // Older engines and native buffers cannot transfer, so the garbage collector frees the buffer.
  }
}
