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

  var items: [BackupItem] {
    [
      BackupItem(name: "messages.db", file: URL(fileURLWithPath: "\(data)/messages.db"), inPlace: true),
      BackupItem(name: "media", file: URL(fileURLWithPath: "\(data)/media")),
    ]
  }

  func post(_ path: String, _ body: String = "") async throws -> String {
    var request = URLRequest(url: URL(string: server + path)!, timeoutInterval: 600)
    request.httpMethod = "POST"
    request.httpBody = Data(body.utf8)
    request.setValue("Bearer \(user)", forHTTPHeaderField: "authorization")
    return try await String(decoding: URLSession.shared.data(for: request).0, as: UTF8.self)
  }

  func connect(at path: String? = nil, keptKeys: Bool? = nil) async throws -> Vault {
    let state = URL(fileURLWithPath: path ?? folder)
    return try await Holdfast.connect(
      profile: profile, folder: state, patienceMs: Self.patienceMs, keptKeys: keptKeys
    ) { try await post("/login", $0.clientKey) }
  }

  func recoverOrStore(in vault: Vault) async throws -> BackupKey {
    if case .opened(let key, _) = try await vault.recover(passcode: passcode) { return key }
    let key = BackupKey.generate()
    try await vault.store(passcode: passcode, key: key)
    return key
  }

  func openHistory() async throws -> (key: BackupKey, history: History) {
    let vault = try await connect(keptKeys: true)
    let key = try await recoverOrStore(in: vault)
    let history = try await vault.openHistory(key: key, url: "\(server)/history") {
      ["authorization": "Bearer \(user)"]
    }
    return (key, history)
  }
}
