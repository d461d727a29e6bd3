import Foundation
import Holdfast

#if os(Linux)
  import FoundationNetworking
#endif

private struct LeftTheScreen: Error {}

@MainActor private final class Screen {
  var progress: HistoryProgress?
}

@MainActor extension Device {
  /// See `NATIVE_TOUR` in scenario.ts.
  func tour() async throws -> Report {
    var seen = Report()
    let account = try await openAccount()
    let key = BackupKey.generate()
    let code = try await account.newRecoveryCode()
    try await account.turnOn(passcode: passcode, recoveryCode: code, key: key).requireDone()
    seen["keepsOwnKey"] = try await account.exportKey() == key
    seen["printsKey"] = try await "\(account.prepareBackup())".contains(key.hex)
    try await account.addPasskey(
      name: "phone",
      relyingParty: RelyingParty(id: "vault.example", name: "Example"),
      user: PasskeyUser(name: user, displayName: user),
      createPasskey: { try await post("/createPasskey", $0) },
      getPasskey: { try await post("/getPasskey", $0) }
    ).requireDone()
    try await account.setSecret(name: "seed", value: Data([0, 255, 128])).requireDone()

    let second = try await openAccount(suffix: "-second")
    if case .wrong(_, let left?) = try await second.unlock(passcode: "11111111") { seen["guessesAfterWrong"] = left }
    try await second.unlockWithRecoveryCode(recoveryCode: code).requireDone()
    try await second.unlockWithPasskey { try await post("/getPasskey", $0) }.requireDone()
    seen["unlocked"] = try await second.exportKey() == key

    try await account.removeMethod(id: account.state.methods.first { $0.name == "phone" }!.id).requireDone()
    if case .done(_, _, _, let ended?) = try await account.reportLostDevice(newPasscode: "55190273") {
      seen["endedByRotation"] = ended.map(\.kind.rawValue)
    }
    seen["keepsEarlierKey"] = try await account.keysForRestore().last == key
    seen["secondScreen"] = try await second.refresh().screen.rawValue
    seen["moved"] = try await account.move().moved!.moved.count
    seen["resumed"] = try await account.resumeChanges().count
    seen["secret"] = try await [UInt8](account.secrets().secrets!["seed"]!)
    try await account.turnOff(accept: [.backups]).requireDone()
    seen["screenAtLast"] = account.state.screen.rawValue

    let refusing = try await openAccount(suffix: "-refusing") { _ in throw LeftTheScreen() }
    let refusal = await errorOf { _ = try await refusing.exportKey() }
    seen["callbackErrorIsRethrown"] = refusal is LeftTheScreen
    let offline = try await openOffline(at: "\(folder)-offline")
    let outage = await errorOf { _ = try await offline.overview() }
    seen["offlineLogin"] = (outage as? HoldfastError)?.isRetryable
    seen["unusableFolder"] = try await openOffline(at: "\(caFile)/state").refresh().problem?.code
    return seen
  }

  func backup() async throws -> Report {
    let account = try await openUnlocked()
    let screen = Screen()
    let result = try await openBackups(of: account).backUp { @MainActor in screen.progress = $0 }
    precondition(result.kind == .done, "\(result)")
    let last = screen.progress!
    var seen: Report = ["uploadedBytes": last.uploadedBytes, "done": last.done]
    seen["leftBytes"] = last.totalBytes! - last.bytes
    seen["key"] = try await account.exportKey()!.hex
    return seen
  }

  func restore() async throws -> Report {
    let account = try await openUnlocked()
    let backups = try await openBackups(of: account)
    try await backups.restore().requireDone()
    var seen: Report = try await ["key": account.exportKey()!.hex]
    seen["failed"] = backups.state.alerts.filter { $0.kind == .unrestoredFiles }.count
    seen["damage"] = backups.state.alerts.filter { $0.kind == .damagedBackups }.count
    return seen
  }

  func cancel() async throws -> Report {
    let backups = try await openBackups(of: openUnlocked())
    let backup = Task { await errorOf { _ = try await backups.backUp() } }
    _ = try await post("/stalled")
    backup.cancel()
    let wasCancelled = await backup.value is CancellationError
    let leftOpen = try await post("/cancelled")
    _ = try await backups.backUp()
    return try await ["wasCancelled": wasCancelled, "leftOpen": leftOpen, "snapshots": backups.list().count]
  }

  private func openOffline(at path: String) async throws -> BackupAccount {
    try await Holdfast.openBackupAccount(
      profile: profile, folder: URL(fileURLWithPath: path), userId: user, keyStore: MemoryKeyStore()
    ) { _ in throw URLError(.timedOut) }
  }

  private func errorOf(_ call: @MainActor () async throws -> Void) async -> (any Error)? {
    do {
      try await call()
      return nil
    } catch {
      return error
    }
  }
}
