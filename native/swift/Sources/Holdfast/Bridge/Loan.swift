import Foundation

extension LentDatabase {
  /// Lends the database to the script (docs/spec/embedded.md).
  func callback(through bridge: Bridge = .shared) -> Callback {
    { request in
      guard let id = try String?(json: request["loan"]) else { return self.path.json }
      let loan = Loan(id: id, bridge: bridge)
      let returned = Promise<Void>()
      // A loan blocks its thread, and Swift's own threads must not be blocked.
      Thread.detachNewThread {
        returned.settle(
          Result {
            if request["kind"] == .string("withConnection") { return try self.withConnection(loan.pump) }
            try self.whileClosed { _ = loan.nextStatement() }
          })
      }
      try await returned.value()
      return .null
    }
  }
}

private struct Loan {
  /// It is written before the semaphore is signalled, and read after.
  private final class Reply: @unchecked Sendable {
    var sql: String?
  }

  let id: String
  let bridge: Bridge

  /// Runs the script's statements on this thread, until the loan or the engine ends.
  func pump(_ query: SQLQuery) {
    var isInTransaction = false
    var next = nextStatement()
    while let sql = next {
      if sql == "ROLLBACK" { isInTransaction = false }
      do {
        let rows = try query(sql)
        if sql.hasPrefix("BEGIN") { isInTransaction = true }
        if sql == "COMMIT" { isInTransaction = false }
        next = nextStatement(after: ["rows": rows])
      } catch {
        next = nextStatement(after: ["error": "\(error)"])
      }
    }
    // The engine has failed. A commit keeps whatever the app has written on this connection meanwhile.
    if isInTransaction, (try? query("COMMIT")) == nil { _ = try? query("ROLLBACK") }
  }

  /// Blocks until the script needs a statement, and gives nil once the loan or the engine has ended.
  func nextStatement(after outcome: [String: any ToJSON] = [:]) -> String? {
    let call = Call(method: "holdfast.continueLoan", arguments: outcome.merging(["loan": id]) { $1 })
    let (reply, answered) = (Reply(), DispatchSemaphore(value: 0))
    Task.detached { [bridge] in
      reply.sql = try? await String(json: bridge.run(call))
      answered.signal()
    }
    answered.wait()
    return reply.sql
  }
}
