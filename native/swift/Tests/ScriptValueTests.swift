import XCTest

@testable import Holdfast

final class ScriptValueTests: XCTestCase {
  func testCopiesExactlyTheBytesOfAView() throws {
    let context = ScriptContext()
    let scratchBytes = 64 << 20
    var copies: [(got: Data, expected: Data)] = []
    for count in [100, 0, 1, scratchBytes, scratchBytes + 1, 7] {
      // Only the ends are random, because so many random bytes would take long.
      let endBytes = min(count, 100)
      var data = Cryptography.random(count: 3)
      data.append(Data(repeating: 1, count: count - endBytes))
      data.append(Cryptography.random(count: endBytes))
      try context.evaluate("globalThis.view = whole.subarray(2, -1)", globals: ["whole": .bytes(data)])
      try copies.append((context.global["view"].bytes, data.dropFirst(2).dropLast()))
    }
    // Only now, because a later copy must not change an earlier one.
    for (got, expected) in copies { XCTAssertEqual(got, expected) }
  }
}
