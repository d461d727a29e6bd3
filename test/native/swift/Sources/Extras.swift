import Foundation
import Holdfast

extension Device {
  /// See `EXTRAS` in scenario.ts.
  func extras() async throws -> Report {
    var seen = Report()
    let account = try await openAccount()
    try await account.turnOnWithRecoveryCode(recoveryCode: account.newRecoveryCode()).requireDone()
    try await account.setSecret(name: "seed", value: Data([0, 255, 128])).requireDone()
    var questions = [try await account.setSecret(name: "seed", value: Data([1]))]
    let code = try await account.newRecoveryCode()
    try await account.addContact(name: "Zoë 🙂", code: code, waitSeconds: 1).requireDone()
    seen["contacts"] = try await account.contacts().contacts!.names

    let second = try await openAccount(suffix: "-second")
    seen["readsSecretsWhileLocked"] = try await second.secrets().secrets != nil
    var helped = try await second.unlockWithContacts(codes: [code])
    while case .wait(_, let untilMs) = helped {
      try await Task.sleep(for: .seconds(Double(untilMs) / 1000 - Date().timeIntervalSince1970))
      helped = try await second.unlockWithContacts(codes: [code])
    }
    helped.requireDone()
    seen["secret"] = try await [UInt8](second.secrets().secrets!["seed"]!)

    try await questions.append(account.removeSecret(name: "seed"))
    try await account.removeSecret(name: "seed", accept: [.secret]).requireDone()
    try await questions.append(account.removeContact(name: "Zoë 🙂"))
    try await account.removeContact(name: "Zoë 🙂", accept: [.contact]).requireDone()
    let secretsLeft = try await account.secrets().secrets!.count
    seen["leftAfterRemoval"] = try await [secretsLeft, account.contacts().contacts!.names.count]

    let third = try await openAccount(suffix: "-third")
    let order = try await post("/order", third.resetClaim())
    try await questions.append(third.requestDeletion(resetOrder: order))
    let reset = try await third.finishReset(passcode: passcode, accept: [.backups], resetOrder: order)
    if case .wait = reset { seen["resetWaits"] = true }
    seen["safetyNumberGroups"] = try await account.overview().safetyNumber.count
    seen["seesOrder"] = account.state.alerts.contains { $0.kind == .resetOrder }
    var losses: [Loss] = []
    for case .confirm(_, let asked) in questions { losses += asked }
    seen["losses"] = losses.map(\.rawValue)
    return seen
  }
}
