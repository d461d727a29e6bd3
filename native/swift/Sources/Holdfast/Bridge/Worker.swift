import Foundation

/// Threads that start jobs in order, for as long as the process lives. Swift's own threads must not be blocked.
final class Worker: @unchecked Sendable {
  /// The default on iOS is 512 KiB, of which JavaScriptCore holds a part back. Unused pages cost no memory.
  private static let stackBytes = 8 << 20

  private let condition = NSCondition()
  private var jobs: [@Sendable () -> Void] = []

  init(name: String, threads: Int = 1) {
    for _ in 0..<threads {
      let thread = Thread { [self] in
        while true { Platform.withAutoreleasePool { nextJob()() } }
      }
      thread.name = name
      thread.stackSize = Self.stackBytes
      thread.start()
    }
  }

  func post(_ job: @escaping @Sendable () -> Void) {
    condition.withLock {
      jobs.append(job)
      condition.signal()
    }
  }

  func run<T: Sendable>(_ job: @escaping @Sendable () throws -> T) async throws -> T {
    try await withCheckedThrowingContinuation { continuation in
      post { continuation.resume(with: Result { try job() }) }
    }
  }

  private func nextJob() -> @Sendable () -> Void {
    condition.withLock {
      while jobs.isEmpty { condition.wait() }
      return jobs.removeFirst()
    }
  }
}
