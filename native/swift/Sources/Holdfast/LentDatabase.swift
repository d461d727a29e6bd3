import Foundation

/// Runs one SQL statement to its end, and gives its rows. The description of its error must have SQLite's message.
public typealias SQLQuery = (_ sql: String) throws -> [[String?]]

/// The app's SQLite database, which `Backups` borrows. Only one process may have it open.
///
/// Both functions run on a thread of their own, so they may wait for a lock or a queue.
public protocol LentDatabase: Sendable {
  /// Its file, in the folder of the backups or elsewhere.
  var path: URL { get }

  /// Lends the app's connection: call `use`, and run nothing else on that connection until it has returned. `use`
  /// blocks, and runs all statements on the thread that has called it. It leaves no transaction open.
  func withConnection(_ use: (_ query: SQLQuery) -> Void) throws

  /// For a restore: close every connection, call `replace`, and only then open the database again. `replace` blocks
  /// until the file can change no more.
  func whileClosed(_ replace: () -> Void) throws
}
