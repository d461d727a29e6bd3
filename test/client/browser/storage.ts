/** The client of the storage that server.ts serves. */
import type { HistoryStorage } from '../../../src/client/history.ts';

export const storageAt = (origin: string): HistoryStorage => ({
  copies: true,
  put: async (name, bytes) =>
    void (await fetch(`${origin}/bucket/${name}`, { method: 'PUT', body: bytes as BufferSource })),
  async get(name, { offset, length }) {
    const response = await fetch(`${origin}/bucket/${name}?offset=${offset}&length=${length}`);
    return response.ok ? new Uint8Array(await response.arrayBuffer()) : undefined;
  },
  list: async (prefix) => (await fetch(`${origin}/bucket?prefix=${prefix}`)).json(),
  delete: async (name) => void (await fetch(`${origin}/bucket/${name}`, { method: 'DELETE' })),
});
