import Foundation

/// A result for one reader, who waits for it even when cancelled. The work can start before the reader waits, so a
/// cancellation handler never runs before the work that it is to stop.
final class Promise<Value: Sendable>: @unchecked Sendable {
  private let lock = NSLock()
  private var result: Result<Value, any Error>?
  private var reader: CheckedContinuation<Value, any Error>?

  func settle(_ result: Result<Value, any Error>) {
    update { self.result = result }
  }

  func value() async throws -> Value {
    try await withCheckedThrowingContinuation { continuation in update { reader = continuation } }
  }

  private func update(_ change: () -> Void) {
    lock.lock()
    change()
    guard let reader, let result else { return lock.unlock() }
    self.reader = nil
    lock.unlock()
    reader.resume(with: result)
  }
}
