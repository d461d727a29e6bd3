import Foundation

@testable import Holdfast

private struct Stopwatch {
  let clock: clockid_t
  var ms: [Double] = []

  private var nowMs: Double {
    var time = timespec()
    clock_gettime(clock, &time)
    return Double(time.tv_sec) * 1e3 + Double(time.tv_nsec) / 1e6
  }

  @discardableResult
  mutating func measure<T>(_ work: () async throws -> T) async throws -> T {
    let began = nowMs
    defer { ms.append(nowMs - began) }
    return try await work()
  }
}

struct Bench {
  private struct Options: Decodable {
    let rounds: Int
    let memoryKiB: Int?
    let passes: Int?
    let parallelism: Int?
  }

  /// Calls a method of an account, and returns once it is done.
  private typealias Caller = (String, [String: JSON]) async throws -> Void

  private let device: Device
  private let options: Options

  init() throws {
    device = try readSettings()
    options = try readSettings()
  }

  func vault() async throws -> Report {
    let call = try await openAccount()
    var passcode = device.passcode.json
    try await call("turnOn", ["passcode": passcode])
    var recover = Stopwatch(clock: CLOCK_PROCESS_CPUTIME_ID)
    var rotate = recover
    for round in 0..<options.rounds {
      try await recover.measure { try await call("unlock", ["passcode": passcode]) }
      passcode = "\(device.passcode) \(round)".json
      try await rotate.measure { try await call("reportLostDevice", ["newPasscode": passcode]) }
    }
    return ["recoverMs": recover.ms, "rotateMs": rotate.ms]
  }

  func argon2id() async throws -> Report {
    let input: JSON = [
      "password": Data(count: 8), "salt": Data(count: 16),
      "memoryKiB": options.memoryKiB, "passes": options.passes, "parallelism": options.parallelism,
    ]
    var watch = Stopwatch(clock: CLOCK_MONOTONIC)
    for _ in 0..<options.rounds { try await watch.measure { try await Argon2id.hash(input) } }
    return ["ms": watch.ms]
  }

  func history() async throws -> Report {
    var backup = Stopwatch(clock: CLOCK_MONOTONIC)
    var restore = backup
    for round in 0..<options.rounds {
      // Each round is the first backup of a new device, into an empty storage.
      for name in [".holdfast-backups", ".holdfast-marks"] {
        try? FileManager.default.removeItem(atPath: "\(device.data)/\(name)")
      }
      let source = try await openBackups(of: device.data, suffix: "-\(round)", round: round)
      let target = try await openBackups(of: "\(device.data)-\(round)", suffix: "-\(round)-new", round: round)
      let result = try await backup.measure { try await source.backUp() }
      precondition(result.kind == .done)
      try await restore.measure { try await target.restore() }.requireDone()
    }
    return ["backupMs": backup.ms, "restoreMs": restore.ms]
  }

  func memory() async throws -> Report {
    let backups = try await device.openBackups(of: device.openUnlocked())
    try await Task.sleep(for: .seconds(2))
    // Makes Linux forget the peak of Argon2id.
    try FileHandle(forWritingTo: URL(fileURLWithPath: "/proc/self/clear_refs")).write(Data("5".utf8))
    let idle = try memoryMiB("VmRSS:")
    let result = try await backups.backUp()
    precondition(result.kind == .done)
    return try ["idleMiB": idle, "peakMiB": memoryMiB("VmHWM:")]
  }

  private func memoryMiB(_ field: Substring) throws -> Double {
    let status = try String(decoding: Files.read("/proc/self/status", offset: 0, length: 8192), as: UTF8.self)
    let words = status.split(whereSeparator: \.isWhitespace)
    return Double(words[words.firstIndex(of: field)! + 1])! / 1024
  }

  private func openBackups(of data: String, suffix: String, round: Int) async throws -> Backups {
    let account = try await device.openUnlocked(suffix: suffix)
    return try await account.openBackups(url: "\(device.server)/history", folder: URL(fileURLWithPath: data)) {
      ["authorization": "Bearer \(device.user)-\(round)"]
    }
  }

  private func openAccount() async throws -> Caller {
    let bridge = Bridge(argon2id: ChildHasher.hash)
    var open = Call(method: "holdfast.openBackupAccount")
    open.arguments = [
      "profile": device.profile, "folder": device.folder, "userId": device.user, "patienceMs": Device.patienceMs,
    ]
    open.callbacks["keyStore"] = MemoryKeyStore().callback()
    open.callbacks["verifyPerson"] = { _ in true.json }
    open.callbacks["onState"] = { _ in .null }
    open.callbacks["login"] = { try await device.post("/login", $0["clientKey"].decoded()).json }
    let account = try await bridge.create(open, http: HTTPOptions())
    return { method, arguments in
      let call = Call(method: "backupAccount.\(method)", target: account, arguments: arguments)
      try await ActionResult(json: bridge.run(call)).requireDone()
    }
  }
}
