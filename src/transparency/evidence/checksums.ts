/** The list of a publication's files in the format of `sha256sum --check`: digest, two spaces, path. */
import { fail, type Id } from '#protocol/base';
import { hash } from '#protocol/statements';
import type { Files } from './derived.ts';

const FILES_MAX = 4096;
/** Accepts only paths inside the folder. (Attack: a path that leads out of it.) */
const LINE =
  /^([0-9a-f]{64}) {2}((?!\.\.?\/)[A-Za-z0-9._-][A-Za-z0-9._%()+,=@~-]*(?:\/(?!\.\.?(?:\/|$))[A-Za-z0-9._%()+,=@~-]+)*)$/;

export function formatList(files: Files): string {
  const paths = [...files.keys()].sort();
  return paths.map((path) => `${hash(files.get(path) as Uint8Array)}  ${path}\n`).join('');
}

/** @throws `malformed` */
export function parseList(text: string): ReadonlyMap<string, Id> {
  const lines = text.split('\n');
  if (lines.pop() !== '' || lines.length === 0 || lines.length > FILES_MAX)
    return fail('malformed', 'the list of files is incomplete');
  const listed = lines.map((line): readonly [string, Id] => {
    const [, digest, path] = LINE.exec(line) ?? [];
    return digest === undefined || path === undefined
      ? fail('malformed', 'a line of the list of files is not digest and path')
      : [path, digest as Id];
  });
  const list = new Map(listed);
  return list.size === listed.length ? list : fail('malformed', 'the list of files names a file twice');
}
