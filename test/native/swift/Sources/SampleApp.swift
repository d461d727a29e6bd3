import Foundation
import Holdfast

/// Runs the manual's samples against a trial fleet: a restore on a phone without data, and otherwise a first backup.
/// Its calls come one after another.
final class SampleApp: TrialMessenger, @unchecked Sendable {
  private let device: Device
  private var keys: [String: BackupKey] = [:]
  private var warnings: [String] = []

  init(_ device: Device) {
    self.device = device
  }

  var server: String { device.server }
  var user: String { device.user }
  var profile: String { device.profile }
  var data: URL { URL(fileURLWithPath: device.data) }
  var media: URL { data.appendingPathComponent("media") }
  var restoring: URL { data.appendingPathComponent("restoring") }

  func copyDatabase() -> (file: URL, marks: [String]) {
    (data.appendingPathComponent("messages.db"), ["0123456789abcdef01234567"])
  }

  func warnUnlessDeleted(_ gone: [GoneItem]) { warnings += gone.map { "\($0)" } }
  func mayDropDays() -> Bool { false }
  func savedKey(named name: String) -> BackupKey? { keys[name] }
  func save(_ key: BackupKey, named name: String) { keys[name] = key }
  func tell(_ text: String) { warnings.append(text) }
  func askAbout(_ rivals: [SnapshotInfo]) { warnings.append("\(rivals)") }
  func noteSkippedNight(_ why: any Error) { warnings.append("\(why)") }

  func run() async throws -> Report {
    let vault = try await connect()
    if !FileManager.default.fileExists(atPath: data.path) {
      try FileManager.default.createDirectory(at: data, withIntermediateDirectories: true)
      try await restore(vault, passcode: device.passcode, into: data)
    } else if try await turnOnBackups(vault, passcode: device.passcode) {
      try await backUp(history(vault, key: savedOrNewKey(named: vault.accountId)))
    }
    return ["warnings": warnings]
  }
}
