// `npm run native` writes this file. Do not edit it.
import Foundation

/// Opens the account of the person who is signed in. It makes no request. Close it when they sign out.
///
/// - Parameters:
///   - profile: Which fleet to trust, as JSON.
///   - folder: For this device's state. Keep it out of the system's cloud backup.
///   - userId: Your app's id of the person. The device keeps their keys under it.
///   - keyStore: Where the device keeps backup keys.
///   - about: What an attacker knows of the person, such as the name.
///   - patienceMs: How long a call waits for the nodes. By default 45 seconds.
///   - resetStorage: Replaces damaged state. An unfinished guess may then count twice.
///   - url: Where your app's server runs `historyHandler`. Keep passing it if your app began without a fleet.
///   - http: For a proxy, pinned certificates or a private authority.
///   - verifyPerson: Asks for the screen lock or a fresh sign-in. Without it, the actions that need it throw
///     `configuration`.
///   - headers: Gives the headers of this person's login, for that server.
///   - login: Gives the token of your app's login. It must not call this account.
public func openBackupAccount(
  profile: String,
  folder: URL,
  userId: String,
  keyStore: any BackupKeyStore,
  about: [String]? = nil,
  policy: VaultPolicy? = nil,
  patienceMs: Int? = nil,
  resetStorage: Bool? = nil,
  url: String? = nil,
  http: HTTPOptions? = nil,
  verifyPerson: (@Sendable (GuardedAction) async throws -> Bool)? = nil,
  headers: (@Sendable () async throws -> [String: String])? = nil,
  login: @escaping @Sendable (LoginRequest) async throws -> String
) async throws -> BackupAccount {
  let states = StateSource<AccountState>()
  var call = Call(method: "holdfast.openBackupAccount")
  call.arguments = [
    "profile": profile,
    "folder": folder,
    "userId": userId,
    "about": about,
    "policy": policy,
    "patienceMs": patienceMs,
    "resetStorage": resetStorage,
    "url": url,
  ]
  call.callbacks["keyStore"] = keyStore.callback()
  if let verifyPerson {
    call.callbacks["verifyPerson"] = { value in try await verifyPerson(value.decoded()).json }
  }
  if let headers {
    call.callbacks["headers"] = { _ in try await headers().json }
  }
  call.callbacks["onState"] = states.callback
  call.callbacks["login"] = { value in try await login(value.decoded()).json }
  return try await BackupAccount(Bridge.shared.create(call, http: http ?? HTTPOptions()), states)
}

/// Opens the account of the person who is signed in, in an app without a fleet. It makes no request. Close it when
/// they sign out.
///
/// - Parameters:
///   - url: Where your app's server runs `historyHandler`.
///   - folder: For this device's state. Keep it out of the system's cloud backup.
///   - userId: Your app's id of the person. The device keeps their keys under it.
///   - keyStore: Where the device keeps backup keys.
///   - http: For a proxy, pinned certificates or a private authority.
///   - verifyPerson: Asks for the screen lock or a fresh sign-in. Without it, the actions that need it throw
///     `configuration`.
///   - headers: Gives the headers of this person's login, for that server.
public func openBackupAccountWithoutFleet(
  url: String,
  folder: URL,
  userId: String,
  keyStore: any BackupKeyStore,
  http: HTTPOptions? = nil,
  verifyPerson: (@Sendable (GuardedAction) async throws -> Bool)? = nil,
  headers: @escaping @Sendable () async throws -> [String: String]
) async throws -> BackupAccount {
  let states = StateSource<AccountState>()
  var call = Call(method: "holdfast.openBackupAccountWithoutFleet")
  call.arguments = ["url": url, "folder": folder, "userId": userId]
  call.callbacks["keyStore"] = keyStore.callback()
  if let verifyPerson {
    call.callbacks["verifyPerson"] = { value in try await verifyPerson(value.decoded()).json }
  }
  call.callbacks["onState"] = states.callback
  call.callbacks["headers"] = { _ in try await headers().json }
  return try await BackupAccount(Bridge.shared.create(call, http: http ?? HTTPOptions()), states)
}
