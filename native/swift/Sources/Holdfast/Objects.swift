// The other methods of these types are in the folder Generated.

/// Keeps a person's backup key, and says which screen to show. It comes from `Holdfast.openBackupAccount`.
public final class BackupAccount: Sendable {
  let handle: Handle
  private let source: StateSource<AccountState>

  init(_ handle: Handle, _ source: StateSource<AccountState>) {
    self.handle = handle
    self.source = source
  }

  /// The latest state. It is up to date after each call.
  public var state: AccountState { source.state }

  /// A new stream of the latest state and those that follow. A slow reader misses states, but never the last one.
  /// While there is a stream, the account refreshes when that is due. It ends after `signOut` or `close`.
  public var states: AsyncStream<AccountState> { source.stream(of: handle) }

  /// Aborts the calls of this account and of its backups, and returns once they have ended. It may be repeated.
  public func close() async {
    await handle.close()
  }
}

/// Backs up an app's folder and SQLite database, and restores them. It comes from `BackupAccount.openBackups`.
public final class Backups: Sendable {
  let handle: Handle
  private let source: StateSource<BackupsState>

  init(_ handle: Handle, _ source: StateSource<BackupsState>) {
    self.handle = handle
    self.source = source
  }

  /// The latest state. It is empty until a call or a stream has read the disk, and up to date after each call.
  public var state: BackupsState { source.state }

  /// A new stream of the latest state and those that follow. A slow reader misses states, but never the last one.
  /// While there is a stream, the account refreshes when that is due. It ends after `close`.
  public var states: AsyncStream<BackupsState> { source.stream(of: handle) }

  /// Aborts the calls of this object, and returns once they have ended. It may be repeated.
  public func close() async {
    await handle.close()
  }
}
