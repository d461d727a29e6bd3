/** Lets the open `Backups` objects of an account take part in signing out, and in turning backups off. */
import type { ConfirmOptions } from './options.ts';
import type { ActionResult } from './results.ts';

/** What the account needs of one `Backups` object. */
export interface OpenFolder {
  readonly path: string;
  /** @returns the question for the person, if data would stay unsaved */
  beforeSignOut(options: ConfirmOptions): Promise<ActionResult | undefined>;
  afterTurnOff(): Promise<void>;
}

export class OpenBackups {
  readonly all = new Set<OpenFolder>();

  /** The newest object of each folder. An older one may belong to a task that has closed its database. */
  get #newest(): Iterable<OpenFolder> {
    return new Map([...this.all].map((folder) => [folder.path, folder])).values();
  }

  /** Backs up each folder. @returns the question for the person, if data would stay unsaved */
  async beforeSignOut(options: ConfirmOptions): Promise<ActionResult | undefined> {
    for (const folder of this.#newest) {
      const question = await folder.beforeSignOut(options);
      if (question !== undefined) return question;
    }
    return undefined;
  }

  /** Tells each storage that backups are off, if they are. @returns the same result */
  async afterTurnOff(result: ActionResult): Promise<ActionResult> {
    if (result.kind === 'done') for (const folder of this.#newest) await folder.afterTurnOff();
    return result;
  }
}
