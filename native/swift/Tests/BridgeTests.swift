import XCTest

@testable import Holdfast

/// Does what the real script does rarely or never.
private let script = #"""
  const send = (message) => holdfastHost.send(JSON.stringify(message));
  let waiting, closed = 0;
  const methods = {
    echo: (id, { args }) => send({ id, result: args }),
    surrogate: (id) => send({ id, result: 'a\ud83d' }),
    throw: () => { throw new Error('secret'); },
    garble: () => holdfastHost.send('secret'),
    misnumber: () => send({ id: 'secret' }),
    refuse: (id) => {
      const data = { code: 'new', evidence: { nodes: 3 }, isRetryable: true };
      send({ id, error: { message: 'no', data } });
    },
    wait: (id, { args }) => { waiting = id; send({ id: 1, method: 'callback', params: [args.ask] }); },
    abort: () => send({ id: 2, method: 'abort', params: [1] }),
    close: (id) => send({ id, result: ++closed }),
    closed: (id) => send({ id, result: closed }),
  };
  globalThis.Holdfast = {
    receive(text) {
      const { id, method, params } = JSON.parse(text);
      if (method) methods[method](id, params);
      else if (id === 2) send({ id: waiting, result: null });
    },
  };
  """#

private final class Witness: Sendable {
  let released: XCTestExpectation

  init(_ released: XCTestExpectation) {
    self.released = released
  }

  deinit {
    released.fulfill()
  }
}

final class BridgeTests: XCTestCase {
  private let bridge = Bridge(script: { script })

  private func call(fulfilling released: XCTestExpectation, target: Handle? = nil) -> Call {
    let witness = Witness(released)
    return Call(method: "echo", target: target, callbacks: ["ask": { _ in withExtendedLifetime(witness) { .null } }])
  }

  func testWorksWhileTheMainThreadIsBlocked() {
    XCTAssertTrue(Thread.isMainThread)
    let done = DispatchSemaphore(value: 0)
    Task.detached {
      let answer = try await Bridge.shared.run(Call(method: "close"))
      XCTAssertEqual(answer, .null)
      done.signal()
    }
    XCTAssertEqual(done.wait(timeout: .now() + 120), .success)
  }

  func testCarriesAnyText() async throws {
    let text = "\u{feff}\0\"\\\u{2028}🦬"
    let echoed = try await bridge.run(Call(method: "echo", arguments: ["text": text, "empty": ""]))
    XCTAssertEqual(echoed, ["text": text, "empty": ""])
    let repaired = try await bridge.run(Call(method: "surrogate"))
    XCTAssertEqual(repaired, .string("a\u{fffd}"))
  }

  func testFailsCallsWithoutQuotingABrokenScriptAndStartsAgain() async throws {
    for method in ["throw", "garble", "misnumber"] {
      let error = await errorOf { try await bridge.run(Call(method: method)) }
      XCTAssertEqual((error as? HoldfastError)?.code, .system)
      XCTAssertFalse(String(reflecting: error).contains("secret"))
      try await bridge.run(Call(method: "echo"))
    }
  }

  func testFailsCallsIfTheScriptDoesNotLoad() async {
    let error = await errorOf { try await Bridge(script: { "const f = () => 1 + f(); f()" }).run(Call(method: "echo")) }
    XCTAssertEqual((error as? HoldfastError)?.message, "the script has thrown RangeError")
  }

  func testTakesAnUnknownCode() async {
    let error = await errorOf { try await bridge.run(Call(method: "refuse")) } as? HoldfastError
    XCTAssertEqual(error?.code, .unknown)
    XCTAssertEqual(error?.evidence, ["nodes": .number(3)])
    XCTAssertEqual(error?.isRetryable, true)
  }

  func testClosesACancelledCreationWhoseCallbackGoesOn() async throws {
    let (asked, answer) = (Promise<Void>(), Promise<JSON>())
    defer { answer.settle(.success(.null)) }
    let ask: Callback = { _ in
      asked.settle(.success(()))
      return try await answer.value()
    }
    let task = Task { [bridge] in try await bridge.create(Call(method: "wait", callbacks: ["ask": ask])) }
    try await asked.value()
    task.cancel()
    let error = await errorOf { try await task.value }
    XCTAssertTrue(error is CancellationError)
    let closed = try await bridge.run(Call(method: "closed"))
    XCTAssertEqual(closed, .number(1))
  }

  func testReleasesCallbacks() async throws {
    let released = ["ended", "dropped", "closed", "child"].map { expectation(description: $0) }
    try await bridge.run(call(fulfilling: released[0]))
    _ = try await bridge.create(call(fulfilling: released[1]))
    let account = try await bridge.create(call(fulfilling: released[2]))
    let backups = try await bridge.create(call(fulfilling: released[3], target: account))
    await account.close()
    await fulfillment(of: released, timeout: 60)
    withExtendedLifetime(backups) {}
  }
}
