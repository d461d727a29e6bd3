/** Loads Argon2id's WebAssembly module from the file that the app's bundler has emitted. */

export async function loadModule(): Promise<BufferSource> {
  const response = await fetch(new URL('@phi-ag/argon2/argon2.wasm', import.meta.url));
  return response.arrayBuffer();
}
