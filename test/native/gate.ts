/** A TCP proxy in front of the store, which counts the uploads, and can leave them without an answer. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

export class Gate {
  /** The connections that wait in vain, and that the app has not closed. */
  readonly stalled = new Set<Socket>();
  uploadedBytes = 0;
  /** When so many bytes are uploaded, nothing more passes. */
  limitBytes = Number.POSITIVE_INFINITY;
  readonly #server = createServer({ noDelay: true });

  /** @returns the address that stands for the store's */
  async listen(store: URL): Promise<URL> {
    this.#server.on('connection', (app) => {
      const upstream = connect({ host: store.hostname, port: Number(store.port), noDelay: true });
      upstream.on('error', () => app.destroy()).pipe(app);
      app.on('error', () => undefined);
      app.on('data', (bytes: Buffer) => {
        if (this.uploadedBytes >= this.limitBytes) this.stalled.add(app);
        if (this.stalled.has(app)) return;
        this.uploadedBytes += bytes.length;
        upstream.write(bytes);
      });
      app.on('close', () => {
        this.stalled.delete(app);
        upstream.destroy();
      });
    });
    await once(this.#server.listen(0, '127.0.0.1').unref(), 'listening');
    return new URL(`http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`);
  }

  close(): void {
    this.#server.close();
  }
}
