/**
 * Forward compatibility of the fleet entry (docs/spec/formats.md, "Fleet entry"). An entry of a later release
 * may have members that this release does not know. This release refuses the entry, unless `ignorable` names
 * them. With `ignorable` the author states that ignoring a member misleads nobody. (Attack on the opposite
 * rule, which ignores all that is not marked critical: the author forgets the mark, and older clients seal
 * keys to a fleet against what the new member says of it.)
 */
import { fail } from '../base/errors.ts';
import type { Schema } from '../base/schema.ts';
import { describeIssue, examine, type Issue, isUnknownMember } from '../base/schema-parse.ts';

/** Maximum depth of an ignored member, so that the later check for canonical JSON cannot overflow the stack. */
const LEVELS_MAX = 8;

/**
 * Reads `value`, and deletes the members from it that the schema does not know and that may be ignored.
 * @returns the parsed value, and in `ignored` the paths of the deleted members without list indices, such as
 *   `fleets.nodes.colour`
 * @throws `malformed` if anything else is wrong, or if such a member is nested too deeply; `unrecognised`
 *   naming a member that may not be ignored
 */
export function readIgnoring<T>(
  schema: Schema<T>,
  value: unknown,
): T & { readonly ignored: readonly string[] } {
  const names = new Set<string>();
  // The first pass deletes all unknown members. (Attack: with one pass for each member, an unsigned entry
  // would take a second to parse.)
  for (;;) {
    const read = examine(schema, value);
    if (read.success) return { ...read.output, ignored: [...names] };
    const issues: readonly Issue[] = read.issues;
    const other = issues.find((issue) => !isUnknownMember(issue));
    if (other !== undefined) fail('malformed', `the fleet entry: ${describeIssue(other, 'the line')}`);
    // All issues are about unknown members, so `ignorable` itself has passed the schema.
    const { ignorable = [] } = value as { readonly ignorable?: readonly string[] };
    for (const issue of issues)
      for (const key of issue.unknown ?? [String(issue.input)])
        names.add(removeMember(issue, key, ignorable));
  }
}

function removeMember({ path }: Issue, key: string, ignorable: readonly string[]): string {
  const above = (path ?? []).slice(0, -1).flatMap((step) => (typeof step.key === 'string' ? step.key : []));
  const member = [...above, key].join('.');
  if (!ignorable.includes(member))
    fail(
      'unrecognised',
      `this release does not know a member of the fleet entry, and must not ignore it: update this program (${member})`,
      { member },
    );
  const holder = path?.at(-1)?.input as Record<string, unknown>;
  if (!isShallow(holder[key], LEVELS_MAX))
    fail('malformed', `the fleet entry: ${key}: expected at most ${LEVELS_MAX} levels`);
  delete holder[key];
  return member;
}

export function isShallow(value: unknown, levels: number): boolean {
  if (typeof value !== 'object' || value === null) return true;
  return levels > 0 && Object.values(value).every((inner) => isShallow(inner, levels - 1));
}
