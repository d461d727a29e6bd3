import XCTest

@testable import Holdfast

func errorOf<T>(_ work: () async throws -> T) async -> (any Error)? {
  do {
    _ = try await work()
    return nil
  } catch {
    return error
  }
}

extension HTTPClient {
  /// Asks the server of test/native/swift.ts.
  func ask(_ method: String, _ path: String, body: String? = nil, bytesMax: Int = 1 << 20) async throws -> Message {
    guard let server = ProcessInfo.processInfo.environment["HOLDFAST_TEST_SERVER"] else {
      throw XCTSkip("it needs the server of test/native/swift.ts")
    }
    let input: JSON = ["method": method, "url": server + path, "headers": JSON.object([:]), "bytesMax": bytesMax]
    return try await fetch(input, body: body.map { Data($0.utf8) })
  }
}

extension Message {
  var body: String { String(decoding: payload ?? Data(), as: UTF8.self) }
}
