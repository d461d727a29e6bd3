import Foundation
import Holdfast

/// Keeps all that a stream gives.
private actor Observer {
  private(set) var states: [AccountState] = []

  func read(_ stream: AsyncStream<AccountState>) async {
    for await state in stream { states.append(state) }
  }

  /// A stream may skip a state, so the step waits for each that it expects.
  func wait(for isExpected: @Sendable (AccountState) -> Bool) async throws {
    while states.last.map(isExpected) != true { try await Task.sleep(for: .milliseconds(10)) }
  }
}

extension Device {
  /// Only compiled: without `verifyPerson`, the trailing closure must still be the login.
  func openWithoutVerifyPerson(keyStore: any BackupKeyStore) async throws -> BackupAccount {
    try await Holdfast.openBackupAccount(
      profile: profile, folder: URL(fileURLWithPath: folder), userId: user, keyStore: keyStore
    ) { try await post("/login", $0.clientKey) }
  }

  /// Reads the account as the manual's samples do with a trial fleet.
  func refresh() async throws -> Report {
    try await ["problem": ChatApp(self).openAccount().refresh().problem?.detail ?? ""]
  }

  /// See `ACCOUNT` in scenario.ts.
  func account() async throws -> Report {
    var seen = Report()
    let (app, secondApp) = (ChatApp(self), ChatApp(self, suffix: "-second"))
    let account = try await openAccount(keyStore: app.keyStore)
    let first = account.state
    let observer = Observer()
    let observation = Task { await observer.read(account.states) }
    try await observer.wait { $0.screen == .off }
    if case .refused(_, let reason) = try await account.turnOn(passcode: "240685") { seen["weakPasscode"] = reason }
    try await app.setUp(account, passcode: passcode)
    _ = try await account.addPasskey(
      name: "phone",
      relyingParty: RelyingParty(id: "vault.example", name: "Example"),
      user: PasskeyUser(name: user, displayName: user),
      createPasskey: { try await post("/createPasskey", $0) },
      getPasskey: { try await post("/getPasskey", $0) })
    seen["methods"] = account.state.methods.map(\.kind.rawValue).sorted()

    let second = try await openAccount(keyStore: secondApp.keyStore, suffix: "-second")
    _ = try await second.requestReset()
    var secondScreens = [second.state.screen]
    _ = try await account.refresh()
    try await observer.wait { $0.alerts.first?.kind == .pendingChange }
    let alert = await observer.states.last!.alerts[0]
    seen["observedAlert"] = "\(alert.kind.rawValue) \(alert.change!.rawValue) \(alert.actions[0].rawValue)"
    try app.store.run("CREATE TABLE messages AS SELECT 'hello' AS text")
    seen["backup"] = try await app.backUp(app.openBackups(account)).kind.rawValue
    if case .done(_, let cancelled?, _, _) = try await account.cancelPendingChanges() { seen["cancelled"] = cancelled }
    try await secondScreens.append(second.refresh().screen)
    _ = try await secondApp.unlock(second, passcode: passcode)
    try await secondApp.restore(secondApp.openBackups(second))
    seen["messages"] = try secondApp.store.run("SELECT text FROM messages").map { $0[0] ?? "" }
    seen["secondScreens"] = (secondScreens + [second.state.screen]).map(\.rawValue)
    let key = try await account.exportKey()!
    seen["hasSameKey"] = try await second.keysForRestore() == [key]
    let untilClosed = Task { await Observer().read(second.states) }
    await second.close()
    await untilClosed.value

    let asked = Shared<[String]>([])
    // A new object knows of no unlock. The person agrees only the third time.
    let held = try await openAccount(keyStore: secondApp.keyStore, suffix: "-second") { action in
      asked.update { $0.append(action.rawValue) }
      return asked.value.count > 2
    }
    if case .refused(_, let reason) = try await held.turnOff(accept: [.backups]) { seen["unverified"] = reason }
    seen["showsKey"] = try await [held.exportKey() != nil, held.exportKey() != nil]
    seen["screenAfterRefusal"] = try await held.refresh().screen.rawValue
    seen["asked"] = asked.value
    await held.close()

    await app.keys.setLocked(true)
    seen["lockedStore"] = try await account.refresh().problem?.code
    try await observer.wait { $0.problem != nil }
    await app.keys.setLocked(false)
    _ = try await account.refresh()
    try await observer.wait { $0.problem == nil }
    try await app.signOut(account)
    await observation.value

    let screens = await ([first] + observer.states).map(\.screen.rawValue)
    seen["screens"] = zip(screens, [""] + screens).filter { $0 != $1 }.map(\.0)
    seen["notified"] = app.seen.value.filter { $0.hasPrefix("notification") }
    seen["keepsKey"] = await app.keys.items.values.contains { $0.contains(key.hex) }
    do { _ = try await second.refresh() } catch let error as HoldfastError { seen["afterClose"] = error.code.rawValue }
    return seen
  }
}
