/// A function of the app, with its argument and its result in JSON.
typealias Callback = @Sendable (JSON) async throws -> JSON

/// What a generated method asks of the script.
struct Call: Sendable {
  let method: String
  var target: Handle?
  var arguments: [String: any ToJSON] = [:]
  var callbacks: [String: Callback] = [:]
  var callbackLists: [String: [Callback]] = [:]
}

/// Names an object in the script, and closes it when the app has let go of it.
final class Handle: Sendable {
  let id: Int
  private let bridge: Bridge
  /// Backups keep their account open.
  private let parent: Handle?

  init(id: Int, bridge: Bridge, parent: Handle?) {
    self.id = id
    self.bridge = bridge
    self.parent = parent
  }

  deinit {
    Task { [bridge, id] in await bridge.close(id) }
  }

  func close() async {
    await bridge.close(id)
  }
}

/// A dump of an account would otherwise walk into the bridge, whose messages hold keys.
extension Handle: CustomReflectable {
  var customMirror: Mirror { Mirror(self, children: ["id": id]) }
}
