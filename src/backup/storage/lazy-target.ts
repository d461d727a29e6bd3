/** An S3 target whose code loads at its first use, so that only those who use S3 wait for the AWS SDK. */
import type { Target } from './target.ts';

/**
 * Returns a target that is opened on first use.
 * @param open is called once
 */
export function lazyTarget(open: () => Promise<Target>): Target {
  let opening: Promise<Target> | undefined;
  const target = (): Promise<Target> => {
    opening ??= open();
    return opening;
  };
  // The only target without `locked` and `sized` is the view of deleted backups, which refuses every write.
  const derived = (derive: (opened: Target) => Target | undefined): Target =>
    lazyTarget(() => target().then((opened) => derive(opened) ?? opened));
  return {
    check: async () => (await target()).check?.(),
    write: async (...given) => (await target()).write(...given),
    async *read(...given) {
      yield* (await target()).read(...given);
    },
    stat: async (name) => (await target()).stat(name),
    locked: (untilMs) => derived((opened) => opened.locked?.(untilMs)),
    sized: (bytes) => derived((opened) => opened.sized?.(bytes)),
    subfolder: (child) => derived((opened) => opened.subfolder(child)),
    listFolders: async () => (await target()).listFolders(),
    remove: async (...given) => (await target()).remove(...given),
  };
}
