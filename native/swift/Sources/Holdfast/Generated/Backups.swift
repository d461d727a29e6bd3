// `npm run native` writes this file. Do not edit it.
import Foundation

extension Backups {
  /// Finishes or undoes a restore that was killed while it replaced the database. Call it when the app starts, before
  /// it uses the database.
  public func start() async throws -> BackupsState {
    let call = Call(method: "backups.start", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Reads the state from the disk. It sends no request, waits for no backup, and does not use the database.
  public func status() async throws -> BackupsState {
    let call = Call(method: "backups.status", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Backs up now, removes expired snapshots, and checks some contents once a week. It asks nobody.
  ///
  /// - Parameters:
  ///   - onProgress: Called up to ten times a second.
  public func backUp(
    onProgress: (@Sendable (HistoryProgress) async throws -> Void)? = nil
  ) async throws -> BackupResult {
    var call = Call(method: "backups.backUp", target: self.handle)
    if let onProgress {
      call.callbacks["onProgress"] = { value in
        try await onProgress(value.decoded())
        return .null
      }
    }
    return try await Bridge.shared.run(call).decoded()
  }

  /// Restores a backup, the database first, or goes on with a restore. It asks to confirm if there are several, or
  /// the device has data.
  ///
  /// - Parameters:
  ///   - id: A snapshot from `devices` or `list`. By default that of an unfinished restore, or the only backup.
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  ///   - onProgress: Called up to ten times a second.
  public func restore(
    id: String? = nil,
    accept: [Loss]? = nil,
    onProgress: (@Sendable (HistoryProgress) async throws -> Void)? = nil
  ) async throws -> ActionResult {
    var call = Call(method: "backups.restore", target: self.handle)
    call.arguments = ["id": id, "accept": accept]
    if let onProgress {
      call.callbacks["onProgress"] = { value in
        try await onProgress(value.decoded())
        return .null
      }
    }
    return try await Bridge.shared.run(call).decoded()
  }

  /// Ends an unfinished restore for good. What has arrived stays on the device, and that backup stays on offer.
  public func cancelRestore() async throws -> ActionResult {
    let call = Call(method: "backups.cancelRestore", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Lists each device's backup, the newest data first, so that the person can choose one to restore or to delete.
  public func devices() async throws -> [SnapshotInfo] {
    let call = Call(method: "backups.devices", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Lists the snapshots that this device's keys open, the newest first, so that the person can choose a day.
  public func list() async throws -> [SnapshotInfo] {
    let call = Call(method: "backups.list", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Lists the files in a snapshot.
  ///
  /// - Parameters:
  ///   - id: A snapshot from `devices` or `list`.
  public func listFiles(id: String) async throws -> [ItemInfo] {
    var call = Call(method: "backups.listFiles", target: self.handle)
    call.arguments = ["id": id]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Downloads one file of a snapshot into memory.
  ///
  /// - Parameters:
  ///   - id: A snapshot from `devices` or `list`.
  ///   - name: As `listFiles` gives it.
  public func readFile(id: String, name: String) async throws -> Data {
    var call = Call(method: "backups.readFile", target: self.handle)
    call.arguments = ["id": id, "name": name]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Measures the space in use, and what takes it.
  public func usage() async throws -> BackupsUsage {
    let call = Call(method: "backups.usage", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Deletes one device's backup, with its earlier days. It asks to confirm.
  ///
  /// - Parameters:
  ///   - id: A backup from `devices`.
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  public func deleteBackup(id: String, accept: [Loss]? = nil) async throws -> ActionResult {
    var call = Call(method: "backups.deleteBackup", target: self.handle)
    call.arguments = ["id": id, "accept": accept]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Turns backups off on all devices, and deletes everything in the storage. It asks to confirm.
  ///
  /// - Parameters:
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  public func deleteAll(accept: [Loss]? = nil) async throws -> ActionResult {
    var call = Call(method: "backups.deleteAll", target: self.handle)
    call.arguments = ["accept": accept]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Carries out an answer to an alert. It asks to confirm if that would lose anything.
  ///
  /// - Parameters:
  ///   - alertId: Of one of the state's `alerts`.
  ///   - answerId: Of one of its `answers`.
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  ///   - onProgress: Called up to ten times a second.
  public func answer(
    alertId: String,
    answerId: AnswerId,
    accept: [Loss]? = nil,
    onProgress: (@Sendable (HistoryProgress) async throws -> Void)? = nil
  ) async throws -> ActionResult {
    var call = Call(method: "backups.answer", target: self.handle)
    call.arguments = ["alertId": alertId, "answerId": answerId, "accept": accept]
    if let onProgress {
      call.callbacks["onProgress"] = { value in
        try await onProgress(value.decoded())
        return .null
      }
    }
    return try await Bridge.shared.run(call).decoded()
  }

  /// Removes all deleted data from this device's backups now. It asks to confirm, and then uploads everything anew.
  ///
  /// - Parameters:
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  ///   - onProgress: Called up to ten times a second.
  public func erase(
    accept: [Loss]? = nil,
    onProgress: (@Sendable (HistoryProgress) async throws -> Void)? = nil
  ) async throws -> ActionResult {
    var call = Call(method: "backups.erase", target: self.handle)
    call.arguments = ["accept": accept]
    if let onProgress {
      call.callbacks["onProgress"] = { value in
        try await onProgress(value.decoded())
        return .null
      }
    }
    return try await Bridge.shared.run(call).decoded()
  }

  /// Says that the app deletes these files on purpose, so that no alert asks about them.
  ///
  /// - Parameters:
  ///   - paths: Of files or folders: in the folder, or absolute.
  public func noteDeleted(paths: [String]) async throws {
    var call = Call(method: "backups.noteDeleted", target: self.handle)
    call.arguments = ["paths": paths]
    try await Bridge.shared.run(call)
  }
}
