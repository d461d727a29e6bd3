/** Lets the open `Backups` objects of an account take part in signing out, and in turning backups off. */
import type { ConfirmOptions } from './options.ts';
import type { ActionResult } from './results.ts';

/** The part of a `Backups` object that the account uses. */
export interface OpenFolder {
  readonly path: string;
  /** @returns a `confirm` result for the person, if data would be left without a backup */
  beforeSignOut(options: ConfirmOptions): Promise<ActionResult | undefined>;
  afterTurnOff(): Promise<void>;
}

export class OpenBackups {
  readonly all = new Set<OpenFolder>();

  /** The newest `Backups` object of each folder. An older one may belong to a task that closed its database. */
  get #newest(): Iterable<OpenFolder> {
    return new Map([...this.all].map((folder) => [folder.path, folder])).values();
  }

  /** Backs up each folder. @returns a `confirm` result for the person, if data would be left without a backup */
  async beforeSignOut(options: ConfirmOptions): Promise<ActionResult | undefined> {
    for (const folder of this.#newest) {
      const question = await folder.beforeSignOut(options);
      if (question !== undefined) return question;
    }
    return undefined;
  }

  /** If `result` is `done`, tells each backup storage that backups are off. @returns `result`, unchanged */
  async afterTurnOff(result: ActionResult): Promise<ActionResult> {
    if (result.kind === 'done') for (const folder of this.#newest) await folder.afterTurnOff();
    return result;
  }
}
