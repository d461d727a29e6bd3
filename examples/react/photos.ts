/** Keeps photos as files in the origin private file system, where `Backups` finds them. */

export class Photos {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  async #open(): Promise<FileSystemDirectoryHandle> {
    const root = await navigator.storage.getDirectory();
    return root.getDirectoryHandle(this.#folder, { create: true });
  }

  /** @returns the name of the new file */
  async save(photo: Blob): Promise<string> {
    const name = crypto.randomUUID();
    const file = await (await this.#open()).getFileHandle(name, { create: true });
    await photo.stream().pipeTo(await file.createWritable());
    return name;
  }

  /** @returns undefined if a restore has not delivered the photo */
  async read(name: string): Promise<File | undefined> {
    const file = await (await this.#open()).getFileHandle(name).catch(unlessMissing);
    return file?.getFile();
  }

  async remove(name: string): Promise<void> {
    await (await this.#open()).removeEntry(name).catch(unlessMissing);
  }

  async removeFolder(): Promise<void> {
    const root = await navigator.storage.getDirectory();
    await root.removeEntry(this.#folder, { recursive: true }).catch(unlessMissing);
  }
}

function unlessMissing(error: DOMException): undefined {
  if (error.name !== 'NotFoundError') throw error;
}
