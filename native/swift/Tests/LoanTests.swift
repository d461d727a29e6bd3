import XCTest

@testable import Holdfast

#if os(Linux)
  import LinuxSQLite
#else
  import SQLite3  // Apple only
#endif

private let insert = "INSERT INTO writes DEFAULT VALUES"

private final class Database: LentDatabase, @unchecked Sendable {
  let path: URL
  let sizeAtReturn = Promise<Int>()
  private(set) var statements: [String] = []
  private let lock = NSRecursiveLock()
  private var handle: OpaquePointer?

  init(_ path: URL) {
    self.path = path
    sqlite3_open(path.path, &handle)
  }

  @discardableResult func run(_ sql: String) throws -> [[String?]] {
    try lock.withLock {
      var statement: OpaquePointer?
      sqlite3_prepare_v2(handle, sql, -1, &statement, nil)
      let rows = sqlite3_step(statement) == SQLITE_ROW ? [[String(cString: sqlite3_column_text(statement, 0))]] : []
      guard statement != nil, sqlite3_finalize(statement) == SQLITE_OK else { throw HostError("\(sql) has failed") }
      return rows
    }
  }

  func withConnection(_ use: (SQLQuery) -> Void) {
    let thread = pthread_self()
    lock.withLock {
      use { sql in
        XCTAssertEqual(pthread_self(), thread)
        statements.append(sql)
        let rows = try run(sql)
        // An app that forgets its lock writes into the script's transaction.
        if sql.hasPrefix("BEGIN") { try run(insert) }
        return rows
      }
    }
    noteReturn()
  }

  func whileClosed(_ replace: () -> Void) {
    sqlite3_close(handle)
    replace()
    noteReturn()
  }

  private func noteReturn() {
    sizeAtReturn.settle(Result { try Data(contentsOf: path).count })
  }
}

/// An engine that fails during a loan. test/native/backups-scenarios.ts cancels and closes with the real script.
final class LoanTests: XCTestCase {
  private let folder = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
  private lazy var database = Database(folder.appendingPathComponent("messages.db"))

  override func setUpWithError() throws {
    try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
  }

  override func tearDownWithError() throws {
    try FileManager.default.removeItem(at: folder)
  }

  /// The engine fails after these statements, and then still runs the JavaScript in `atLast`.
  @discardableResult
  private func lend(_ kind: String, statements: [String] = [], atLast: String = "") async throws -> Int {
    let script = """
      const send = (message) => holdfastHost.send(JSON.stringify(message));
      const statements = \(statements);
      globalThis.Holdfast = {
        receive(text) {
          const { id, method, params } = JSON.parse(text);
          if (method === 'lend')
            return send({ id, method: 'callback', params: [params.args.database, { kind: '\(kind)', loan: 'a' }] });
          if (statements.length > 0) return send({ id, result: statements.shift() });
          holdfastHost.send('no JSON');
          \(atLast)
        },
      };
      """
    let bridge = Bridge(script: { script })
    let call = Call(method: "lend", callbacks: ["database": database.callback(through: bridge)])
    let error = await errorOf { try await bridge.run(call) }
    XCTAssertEqual((error as? HoldfastError)?.code, .system)
    return try await database.sizeAtReturn.value()
  }

  func testAFailedEngineLeavesNoTransactionOpenAndLosesNoWrite() async throws {
    try database.run("PRAGMA journal_mode = WAL")
    try database.run("CREATE TABLE writes (id INTEGER PRIMARY KEY)")
    let (stop, writes) = (DispatchSemaphore(value: 0), Promise<Int>())
    Thread.detachNewThread { [database] in
      writes.settle(
        Result {
          var count = 0
          repeat {
            try database.run(insert)
            count += 1
          } while stop.wait(timeout: .now() + .milliseconds(1)) == .timedOut
          return count
        })
    }
    try await lend("withConnection", statements: ["BEGIN IMMEDIATE", "SELECT 1"])
    stop.signal()
    let count = try await writes.value()
    XCTAssertEqual(database.statements, ["BEGIN IMMEDIATE", "SELECT 1", "COMMIT"])
    XCTAssertEqual(try Database(database.path).run("SELECT count(*) FROM writes"), [["\(count + 1)"]])
  }

  func testAFailedEngineLeavesATransactionOfTheAppAlone() async throws {
    try database.run("BEGIN")
    try await lend("withConnection", statements: ["BEGIN IMMEDIATE"])
    XCTAssertEqual(database.statements, ["BEGIN IMMEDIATE"])
    try database.run("COMMIT")
  }

  func testTheAppOpensItsDatabaseOnlyWhenAFailedEngineCanRenameNoFile() async throws {
    let staged = folder.appendingPathComponent("staged")
    try Data("restored".utf8).write(to: staged)
    let rename = """
      for (const start = Date.now(); Date.now() - start < 300; );
      holdfastHost.files.rename('\(staged.path)', '\(database.path.path)');
      """
    let size = try await lend("whileClosed", atLast: rename)
    XCTAssertEqual(size, "restored".count)
  }
}
