/// Where a device keeps backup keys. On Apple's systems, use `KeychainStore`.
///
/// Its items must reach no other device, and background tasks must be able to read them. Its calls are never
/// cancelled, so they must end by themselves.
public protocol BackupKeyStore: Sendable {
  /// Nil only if the item is known not to exist. While the store cannot be read, it must throw.
  func getItem(name: String) async throws -> String?

  /// Replaces the item atomically, and returns once that is durable. If it throws, the old or the new text is there.
  func setItem(name: String, text: String) async throws
}

extension BackupKeyStore {
  func callback() -> Callback {
    { value in
      let name = try String(json: value["name"])
      guard let text = try String?(json: value["text"]) else { return try await self.getItem(name: name).json }
      try await self.setItem(name: name, text: text)
      return .null
    }
  }
}
