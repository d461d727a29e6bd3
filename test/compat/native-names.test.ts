/**
 * An app for the Kotlin or Swift package of a release compiles with today's. So a new parameter or field must be
 * optional. In Kotlin it must also follow the old ones, except for a trailing lambda.
 */
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { frozenNames } from './names/frozen.ts';
import { breakingChanges } from './names/native-changes.ts';
import { declarationsIn, nativeNames } from './names/native-declarations.ts';
import { releasesSince } from './releases.ts';

const KOTLIN = `
public class History internal constructor(remote: Remote, public val name: String) : Closeable {
    /** Prunes (see the manual. */
    public suspend fun prune(
        keep: Long,
        drop: Boolean? = null,
        onProgress: (suspend (Progress) -> Unit)? = null,
    ): Pruned {
        return remote.call("prune(")
    }
}
public sealed interface State {
    public data class Stored(public val guesses: Long) : State
}
public enum class Kind(public val value: String) {
    CODE("code"),
}`;
const SWIFT = `
public struct History: Sendable, Equatable {
  public var name: String
}
extension History {
  /// Prunes (see the manual.
  public func prune(
    keep: Int,
    drop: Bool? = nil,
    onProgress: (@Sendable (Progress) async -> Void)? = nil
  ) async -> Pruned {
    return remote.call("prune(")
  }
}
public enum State {
  case stored(guesses: Int)
}`;

describe.each([
  {
    language: 'kotlin',
    source: KOTLIN,
    harmless: [
      ['onProgress:', 'days: Map<String, Long>? = null, onProgress:'],
      ['keep: Long', 'keep: Long = 1'],
      ['guesses: Long', 'guesses: Long, public val waitMs: Long? = null'],
      ['remote: Remote', 'bridge: Bridge'],
      ['public suspend', '@Deprecated("use trim") public suspend'],
    ],
    breaking: [
      ['drop:', 'days: Long? = null, drop:'],
      ['onProgress:', 'days: Long, onProgress:'],
      ['): Pruned', 'days: Long? = null): Pruned'],
      ['Boolean? = null', 'Boolean?'],
      ['public val guesses', 'public val waitMs: Long? = null, public val guesses'],
      ['public class', 'internal class'],
      [' : Closeable', ''],
      [': State', ': State\n    public data object Locked : State'],
      ['CODE("code"),', 'CODE("code"),\n    CARD("card"),'],
    ],
  },
  {
    language: 'swift',
    source: SWIFT,
    harmless: [
      ['drop:', 'days: [String: Int]? = nil, drop:'],
      ['Equatable', 'Hashable, Equatable'],
      [' -> Pruned {', '\n    -> Pruned\n  {'],
    ],
    breaking: [
      ['drop:', 'days: Int, drop:'],
      ['onProgress:', 'onDone: (() -> Void)? = nil, onProgress:'],
      ['async -> Pruned', 'async throws -> Pruned'],
      ['public func', 'func'],
      [', Equatable', ''],
      ['guesses: Int', 'guesses: Int, waitMs: Int? = nil'],
      ['case stored', 'case locked\n  case stored'],
    ],
  },
] as const)('$language', ({ language, source, harmless, breaking }) => {
  test.each(releasesSince('0.6'))('the package has the declarations of $version', ({ version }) => {
    const then = frozenNames(version, language);
    const now = nativeNames(join(import.meta.dirname, '../..'), language);
    expect(then.length).toBeGreaterThan(100);
    expect(breakingChanges(then, now, language)).toEqual([]);
  });

  function changesAfter(from: string, to: string): string[] {
    expect(source).toContain(from);
    return breakingChanges(declarationsIn(source), declarationsIn(source.replace(from, to)), language);
  }

  test('the comparison allows additions', () => {
    for (const [from, to] of harmless) expect(changesAfter(from, to), to).toEqual([]);
  });

  test('the comparison finds what would break an app', () => {
    for (const [from, to] of breaking) expect(changesAfter(from, to), to).not.toEqual([]);
    for (const name of ['History', 'name', 'String', 'prune', 'keep', 'Pruned', 'guesses'])
      expect(changesAfter(name, 'other'), name).not.toEqual([]);
  });
});
