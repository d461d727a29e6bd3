import Foundation

/// Makes a folder for `openBackupAccount`, and excludes it from the system's cloud backup.
///
/// - Parameter parent: By default Application Support.
/// - Returns: The folder `holdfast` in the parent.
/// - Throws: `deviceStorage`
public func stateFolder(in parent: URL? = nil) async throws -> URL {
  do {
    let files = FileManager.default
    let base =
      try parent ?? files.url(for: .applicationSupportDirectory, in: .userDomainMask, appropriateFor: nil, create: true)
    let folder = base.appendingPathComponent("holdfast", isDirectory: true)
    try files.createDirectory(at: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    try Platform.excludeFromCloudBackup(folder)
    return folder
  } catch {
    throw HoldfastError(code: .deviceStorage, message: "cannot make the state folder: \(error.localizedDescription)")
  }
}
