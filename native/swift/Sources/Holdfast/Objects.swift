// The other methods of these types are in the folder Generated.

/// The vault of one person, from `Holdfast.connect`. Keep it while they are logged in.
public final class Vault: Sendable {
  let handle: Handle
  let properties: VaultInfo

  init(_ created: (handle: Handle, properties: JSON)) throws {
    handle = created.handle
    properties = try created.properties.decoded()
  }

  /// The calls for a settings screen.
  public var account: AccountManager { AccountManager(handle: handle) }

  /// Aborts the calls of this vault and its histories, and returns once they have ended. It may be repeated.
  public func close() async {
    await handle.close()
  }
}

/// The calls for a settings screen, from `Vault.account`.
public struct AccountManager: Sendable {
  let handle: Handle
}

/// The backups of one person's data, from `Vault.openHistory`.
public final class History: Sendable {
  let handle: Handle

  init(_ created: (handle: Handle, properties: JSON)) {
    handle = created.handle
  }

  /// Aborts the calls of this history, and returns once they have ended. It may be repeated.
  public func close() async {
    await handle.close()
  }
}
