import Foundation

/// Keeps the last state that the script has reported, and passes each new one to the streams.
final class StateSource<State: FromJSON & Sendable>: @unchecked Sendable {
  private let lock = NSLock()
  private var last: State?
  private var streams: [UUID: AsyncStream<State>.Continuation] = [:]

  /// The script reports the first state before the object exists.
  var state: State { lock.withLock { last! } }

  var callback: Callback {
    { value in
      try self.publish(value.decoded())
      return .null
    }
  }

  /// The script keeps the state up to date only while there are streams, so that no timer runs for nobody.
  func stream(of handle: Handle) -> AsyncStream<State> {
    let (stream, continuation) = AsyncStream.makeStream(of: State.self, bufferingPolicy: .bufferingNewest(1))
    let id = UUID()
    lock.withLock {
      streams[id] = continuation
      if let last { continuation.yield(last) }
    }
    let observation = Task {
      // It fails when the object is closed.
      _ = try? await Bridge.shared.run(Call(method: "state.observe", target: handle))
      lock.withLock { streams[id] = nil }
      continuation.finish()
    }
    continuation.onTermination = { _ in observation.cancel() }
    return stream
  }

  private func publish(_ state: State) {
    lock.withLock {
      last = state
      for stream in streams.values { stream.yield(state) }
    }
  }
}
