import Foundation
import Holdfast

#if os(Linux)
  import FoundationNetworking
#endif

typealias Report = [String: any Sendable]

func readSettings<T: Decodable>() throws -> T {
  try JSONDecoder().decode(T.self, from: Data(contentsOf: URL(fileURLWithPath: CommandLine.arguments[2])))
}

func show(_ report: Report) throws {
  try print(String(decoding: JSONSerialization.data(withJSONObject: report), as: UTF8.self))
}

/// The settings of test/native/backend.ts.
struct Device: Decodable {
  /// A busy machine must not look like a silent fleet.
  static let patienceMs = 300_000

  let profile: String
  let caFile: String
  let server: String
  let user: String
  let passcode: String
  let folder: String
  let data: String

  func post(_ path: String, _ body: String = "") async throws -> String {
    var request = URLRequest(url: URL(string: server + path)!, timeoutInterval: 600)
    request.httpMethod = "POST"
    request.httpBody = Data(body.utf8)
    request.setValue("Bearer \(user)", forHTTPHeaderField: "authorization")
    return try await String(decoding: URLSession.shared.data(for: request).0, as: UTF8.self)
  }

  func openAccount(
    keyStore: any BackupKeyStore = MemoryKeyStore(), suffix: String = "",
    verifyPerson: @escaping @Sendable (GuardedAction) async throws -> Bool = { _ in true }
  ) async throws -> BackupAccount {
    try await Holdfast.openBackupAccount(
      profile: profile, folder: URL(fileURLWithPath: folder + suffix), userId: user, keyStore: keyStore,
      patienceMs: Self.patienceMs, verifyPerson: verifyPerson
    ) { try await post("/login", $0.clientKey) }
  }

  /// Turns backups on, or unlocks if they are on.
  func openUnlocked(suffix: String = "") async throws -> BackupAccount {
    let account = try await openAccount(suffix: suffix)
    if try await account.refresh().screen == .off {
      try await account.turnOn(passcode: passcode).requireDone()
    } else {
      try await account.unlock(passcode: passcode).requireDone()
    }
    return account
  }

  func openBackups(of account: BackupAccount, suffix: String = "") async throws -> Backups {
    try await account.openBackups(url: "\(server)/history", folder: URL(fileURLWithPath: data + suffix)) {
      ["authorization": "Bearer \(user)"]
    }
  }
}

extension ActionResult {
  func requireDone() {
    guard case .done = self else { fatalError("\(self)") }
  }
}
