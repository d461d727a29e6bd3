import Foundation
import Holdfast

extension Device {
  /// See `WITHOUT_FLEET` in scenario.ts.
  func withoutFleet() async throws -> Report {
    var seen = Report()
    let account = try await openWithoutFleet(suffix: "-first")
    try await account.turnOnWithPrintedKey(printedKey: account.newPrintedKey()).requireDone()
    seen["backup"] = try await openBackups(of: account).backUp().kind.rawValue
    let printedKey = try await account.newPrintedKey()
    try await account.reportLostDeviceWithPrintedKey(printedKey: printedKey).requireDone()

    let second = try await openWithoutFleet(suffix: "-second")
    seen["secondScreen"] = try await second.refresh().screen.rawValue
    try await second.unlockWithKey(text: printedKey).requireDone()
    seen["showsPrintedKey"] = try await second.exportPrintedKey() == printedKey
    let backups = try await openBackups(of: second, suffix: "-second")
    guard case .confirm(_, let losses) = try await backups.restore() else { fatalError("the restore asked nothing") }
    try await backups.restore(accept: losses).requireDone()
    return seen
  }

  private func openWithoutFleet(suffix: String) async throws -> BackupAccount {
    try await Holdfast.openBackupAccountWithoutFleet(
      url: "\(server)/history", folder: URL(fileURLWithPath: folder + suffix), userId: user,
      keyStore: MemoryKeyStore(), verifyPerson: { _ in true }, headers: { ["authorization": "Bearer \(user)"] })
  }
}
