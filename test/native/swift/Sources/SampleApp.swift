import Foundation
import Holdfast

actor MemoryKeyStore: BackupKeyStore {
  struct Locked: Error {}

  private(set) var items: [String: String] = [:]
  private var isLocked = false

  func setLocked(_ isLocked: Bool) { self.isLocked = isLocked }

  func getItem(name: String) throws -> String? {
    if isLocked { throw Locked() }
    return items[name]
  }

  func setItem(name: String, text: String) throws {
    if isLocked { throw Locked() }
    items[name] = text
  }
}

private struct Unavailable: Error, CustomStringConvertible {
  let description: String
}

/// What the samples of release 0.7 need of an app. Its calls come one after another.
final class SampleApp: OldTrialMessenger, @unchecked Sendable {
  typealias MarkAndCopy = (URL) throws -> (file: URL, marks: [String])

  let store = MemoryKeyStore()
  let data: URL
  private let device: Device
  private let markAndCopy: MarkAndCopy
  private(set) var warnings: [String] = []
  private(set) var told: [String] = []
  private(set) var notified: [AccountAlert] = []

  /// Without `markAndCopy`, its database is any file.
  init(
    _ device: Device, suffix: String = "", markAndCopy: @escaping MarkAndCopy = { ($0, ["0123456789abcdef01234567"]) }
  ) {
    self.markAndCopy = markAndCopy
    self.device = device
    data = URL(fileURLWithPath: device.data + suffix)
  }

  var server: String { device.server }
  var user: String { device.user }
  var userId: String { device.user }
  var keyStore: any BackupKeyStore { store }
  var profile: String { device.profile }
  var media: URL { data.appendingPathComponent("media") }
  var restoring: URL { data.appendingPathComponent("restoring") }

  func copyDatabase() throws -> (file: URL, marks: [String]) {
    try markAndCopy(data.appendingPathComponent("messages.db"))
  }

  func warnUnlessDeleted(_ gone: [GoneItem]) { warnings += gone.map { "\($0)" } }
  func mayDropDays() -> Bool { false }
  func ask(_ question: String) -> Bool { true }
  func notify(_ alert: AccountAlert) { notified.append(alert) }
  func tell(_ text: String) { told.append(text) }
  func askAbout(_ rivals: [SnapshotInfo]) { warnings.append("\(rivals)") }
  func noteSkippedNight(_ why: any Error) { warnings.append("\(why)") }

  /// Runs the samples against a trial fleet: a restore on a phone without data, and otherwise a first backup.
  func run() async throws -> Report {
    let account = try await openAccount()
    if let problem = try await account.refresh().problem { throw Unavailable(description: problem.detail) }
    if FileManager.default.fileExists(atPath: data.path) {
      try await setUp(account, passcode: device.passcode)
      told = []
      try await backUp(account)
      return ["warnings": warnings + told]
    }
    try FileManager.default.createDirectory(at: data, withIntermediateDirectories: true)
    try await unlockAndRestore(account, passcode: device.passcode, into: data)
    // The first is the result of the unlock.
    return ["warnings": warnings + told.dropFirst()]
  }
}
