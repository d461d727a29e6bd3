// `npm run native` writes this file. Do not edit it.
import Foundation

extension BackupAccount {
  /// Asks the fleet now. Call it when a settings screen opens, and after a push message.
  public func refresh() async throws -> AccountState {
    let call = Call(method: "backupAccount.refresh", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Asks the fleet only if the last answer is too old, or the last try failed.
  public func refreshIfDue() async throws -> AccountState {
    let call = Call(method: "backupAccount.refreshIfDue", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Refreshes if that is due, and gives the key for a new backup. Offline it goes by the last answer.
  public func prepareBackup() async throws -> PreparedBackup {
    let call = Call(method: "backupAccount.prepareBackup", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Lists the keys of this device, the current one first. It throws if the key store cannot be read.
  public func keysForRestore() async throws -> [BackupKey] {
    let call = Call(method: "backupAccount.keysForRestore", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Gives the current key, to print. It opens the backups without the fleet, so it calls `verifyPerson`.
  public func exportKey() async throws -> BackupKey? {
    let call = Call(method: "backupAccount.exportKey", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Gives the current key as two lines that detect typing errors. It calls `verifyPerson`.
  public func exportPrintedKey() async throws -> String? {
    let call = Call(method: "backupAccount.exportPrintedKey", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Makes a key to show, for an account without a fleet. Nothing uses it until you pass it to an action.
  public func newPrintedKey() async throws -> String {
    let call = Call(method: "backupAccount.newPrintedKey", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Turns backups on without a fleet.
  ///
  /// - Parameters:
  ///   - printedKey: From `newPrintedKey`, as the person has typed it back.
  public func turnOnWithPrintedKey(printedKey: String) async throws -> ActionResult {
    var call = Call(method: "backupAccount.turnOnWithPrintedKey", target: self.handle)
    call.arguments = ["printedKey": printedKey]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Starts over with a new printed key. The old backups stay. It asks to confirm.
  ///
  /// - Parameters:
  ///   - printedKey: From `newPrintedKey`, as the person has typed it back.
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  public func finishResetWithPrintedKey(printedKey: String, accept: [Loss]? = nil) async throws -> ActionResult {
    var call = Call(method: "backupAccount.finishResetWithPrintedKey", target: self.handle)
    call.arguments = ["printedKey": printedKey, "accept": accept]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Replaces the key while the state's `source` is the storage. End the lost device's login first.
  ///
  /// - Parameters:
  ///   - printedKey: From `newPrintedKey`, as the person has typed it back.
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  public func reportLostDeviceWithPrintedKey(printedKey: String, accept: [Loss]? = nil) async throws -> ActionResult {
    var call = Call(method: "backupAccount.reportLostDeviceWithPrintedKey", target: self.handle)
    call.arguments = ["printedKey": printedKey, "accept": accept]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Makes a recovery code to show. It opens nothing until you pass it to an action.
  public func newRecoveryCode() async throws -> String {
    let call = Call(method: "backupAccount.newRecoveryCode", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Turns backups on with a new key, which this passcode and this code open.
  ///
  /// - Parameters:
  ///   - passcode: At least 6 digits, or 8 characters.
  ///   - recoveryCode: From `newRecoveryCode`, once the person has saved it. You should always pass one.
  ///   - key: A key that your app already has, instead of a new one.
  public func turnOn(
    passcode: String,
    recoveryCode: String? = nil,
    key: BackupKey? = nil
  ) async throws -> ActionResult {
    var call = Call(method: "backupAccount.turnOn", target: self.handle)
    call.arguments = ["passcode": passcode, "recoveryCode": recoveryCode, "key": key]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Turns backups on with only a recovery code, and no passcode to remember.
  ///
  /// - Parameters:
  ///   - recoveryCode: From `newRecoveryCode`, once the person has saved it.
  public func turnOnWithRecoveryCode(recoveryCode: String) async throws -> ActionResult {
    var call = Call(method: "backupAccount.turnOnWithRecoveryCode", target: self.handle)
    call.arguments = ["recoveryCode": recoveryCode]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Turns backups on with only a new passkey, and no passcode to remember.
  ///
  /// - Parameters:
  ///   - name: The person's name for the passkey. Nodes can read it.
  ///   - origins: Who may use it. By default this app, and the profile's origins.
  ///   - createPasskey: Takes WebAuthn's creation options as JSON, and gives the response as JSON.
  ///   - getPasskey: Takes WebAuthn's request options as JSON, and gives the response as JSON.
  public func turnOnWithPasskey(
    name: String,
    relyingParty: RelyingParty,
    user: PasskeyUser,
    origins: [String]? = nil,
    createPasskey: @escaping @Sendable (String) async throws -> String?,
    getPasskey: @escaping @Sendable (String) async throws -> String?
  ) async throws -> ActionResult {
    var call = Call(method: "backupAccount.turnOnWithPasskey", target: self.handle)
    call.arguments = ["name": name, "relyingParty": relyingParty, "user": user, "origins": origins]
    call.callbacks["createPasskey"] = { value in try await createPasskey(value.decoded()).json }
    call.callbacks["getPasskey"] = { value in try await getPasskey(value.decoded()).json }
    return try await Bridge.shared.run(call).decoded()
  }

  /// Gets the key onto this device, and cancels all pending changes. It uses one guess.
  public func unlock(passcode: String) async throws -> ActionResult {
    var call = Call(method: "backupAccount.unlock", target: self.handle)
    call.arguments = ["passcode": passcode]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Unlocks with the recovery code, also when the passcode is locked.
  public func unlockWithRecoveryCode(recoveryCode: String) async throws -> ActionResult {
    var call = Call(method: "backupAccount.unlockWithRecoveryCode", target: self.handle)
    call.arguments = ["recoveryCode": recoveryCode]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Unlocks with a passkey.
  ///
  /// - Parameters:
  ///   - relyingParty: The domain. By default that of the first passkey.
  ///   - getPasskey: Takes WebAuthn's request options as JSON, and gives the response as JSON.
  public func unlockWithPasskey(
    relyingParty: String? = nil,
    getPasskey: @escaping @Sendable (String) async throws -> String?
  ) async throws -> ActionResult {
    var call = Call(method: "backupAccount.unlockWithPasskey", target: self.handle)
    call.arguments = ["relyingParty": relyingParty]
    call.callbacks["getPasskey"] = { value in try await getPasskey(value.decoded()).json }
    return try await Bridge.shared.run(call).decoded()
  }

  /// Unlocks with the key itself: typed, scanned, or saved by an earlier version of your app.
  ///
  /// - Parameters:
  ///   - text: The printed key, or 64 hex digits. Spaces and dashes do not matter.
  public func unlockWithKey(text: String) async throws -> ActionResult {
    var call = Call(method: "backupAccount.unlockWithKey", target: self.handle)
    call.arguments = ["text": text]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Unlocks with the codes of recovery contacts. The first call begins a waiting time.
  public func unlockWithContacts(codes: [String]) async throws -> ActionResult {
    var call = Call(method: "backupAccount.unlockWithContacts", target: self.handle)
    call.arguments = ["codes": codes]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Checks that the person still knows the passcode, as the alert `passcode-reminder` asks. It uses no guess.
  public func checkPasscode(passcode: String) async throws -> ActionResult {
    var call = Call(method: "backupAccount.checkPasscode", target: self.handle)
    call.arguments = ["passcode": passcode]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Sets a new passcode, also in place of a forgotten or locked one, or in an account that has none.
  ///
  /// - Parameters:
  ///   - passcode: At least 6 digits, or 8 characters.
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  public func changePasscode(passcode: String, accept: [Loss]? = nil) async throws -> ActionResult {
    var call = Call(method: "backupAccount.changePasscode", target: self.handle)
    call.arguments = ["passcode": passcode, "accept": accept]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Adds a recovery code. It asks to confirm if that replaces another.
  ///
  /// - Parameters:
  ///   - recoveryCode: From `newRecoveryCode`, once the person has saved it.
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  public func addRecoveryCode(recoveryCode: String, accept: [Loss]? = nil) async throws -> ActionResult {
    var call = Call(method: "backupAccount.addRecoveryCode", target: self.handle)
    call.arguments = ["recoveryCode": recoveryCode, "accept": accept]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Makes a passkey, and adds it as a recovery method.
  ///
  /// - Parameters:
  ///   - name: The person's name for the passkey. Nodes can read it.
  ///   - origins: Who may use it. By default this app, and the profile's origins.
  ///   - createPasskey: Takes WebAuthn's creation options as JSON, and gives the response as JSON.
  ///   - getPasskey: Takes WebAuthn's request options as JSON, and gives the response as JSON.
  public func addPasskey(
    name: String,
    relyingParty: RelyingParty,
    user: PasskeyUser,
    origins: [String]? = nil,
    createPasskey: @escaping @Sendable (String) async throws -> String?,
    getPasskey: @escaping @Sendable (String) async throws -> String?
  ) async throws -> ActionResult {
    var call = Call(method: "backupAccount.addPasskey", target: self.handle)
    call.arguments = ["name": name, "relyingParty": relyingParty, "user": user, "origins": origins]
    call.callbacks["createPasskey"] = { value in try await createPasskey(value.decoded()).json }
    call.callbacks["getPasskey"] = { value in try await getPasskey(value.decoded()).json }
    return try await Bridge.shared.run(call).decoded()
  }

  /// Removes a recovery code, a passkey or the contacts. It refuses the passcode, and the last method.
  ///
  /// - Parameters:
  ///   - id: Of one of the state's `methods`.
  public func removeMethod(id: String) async throws -> ActionResult {
    var call = Call(method: "backupAccount.removeMethod", target: self.handle)
    call.arguments = ["id": id]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Cancels every reset, deletion, replacement and recovery that was requested without the key.
  public func cancelPendingChanges() async throws -> ActionResult {
    let call = Call(method: "backupAccount.cancelPendingChanges", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Requests a reset. It deletes nothing, and any device with the key can cancel it during the waiting time.
  ///
  /// - Parameters:
  ///   - handle: Of another device's request, to continue that one here.
  public func requestReset(handle: String? = nil) async throws -> ActionResult {
    var call = Call(method: "backupAccount.requestReset", target: self.handle)
    call.arguments = ["handle": handle]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Deletes the old key after the waiting time, and turns backups on with a new one. It asks to confirm.
  ///
  /// - Parameters:
  ///   - passcode: At least 6 digits, or 8 characters.
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  ///   - recoveryCode: From `newRecoveryCode`, once the person has saved it. You should always pass one.
  ///   - resetOrder: The text of your staff's signed order, which names this device's `resetClaim`. Nobody can cancel
  ///     it.
  ///   - replaceLostRecord: Replaces a passcode whose record the nodes have lost, without `requestReset`.
  ///   - key: A key that your app already has, instead of a new one.
  public func finishReset(
    passcode: String,
    accept: [Loss]? = nil,
    recoveryCode: String? = nil,
    resetOrder: String? = nil,
    replaceLostRecord: Bool? = nil,
    key: BackupKey? = nil
  ) async throws -> ActionResult {
    var call = Call(method: "backupAccount.finishReset", target: self.handle)
    call.arguments = [
      "passcode": passcode,
      "accept": accept,
      "recoveryCode": recoveryCode,
      "resetOrder": resetOrder,
      "replaceLostRecord": replaceLostRecord,
      "key": key,
    ]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Finishes a reset with only a recovery code for the new key.
  ///
  /// - Parameters:
  ///   - recoveryCode: From `newRecoveryCode`, once the person has saved it.
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  ///   - resetOrder: The text of your staff's signed order, which names this device's `resetClaim`. Nobody can cancel
  ///     it.
  public func finishResetWithRecoveryCode(
    recoveryCode: String,
    accept: [Loss]? = nil,
    resetOrder: String? = nil
  ) async throws -> ActionResult {
    var call = Call(method: "backupAccount.finishResetWithRecoveryCode", target: self.handle)
    call.arguments = ["recoveryCode": recoveryCode, "accept": accept, "resetOrder": resetOrder]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Finishes a reset with only a new passkey for the new key.
  ///
  /// - Parameters:
  ///   - name: The person's name for the passkey. Nodes can read it.
  ///   - origins: Who may use it. By default this app, and the profile's origins.
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  ///   - createPasskey: Takes WebAuthn's creation options as JSON, and gives the response as JSON.
  ///   - getPasskey: Takes WebAuthn's request options as JSON, and gives the response as JSON.
  public func finishResetWithPasskey(
    name: String,
    relyingParty: RelyingParty,
    user: PasskeyUser,
    origins: [String]? = nil,
    accept: [Loss]? = nil,
    createPasskey: @escaping @Sendable (String) async throws -> String?,
    getPasskey: @escaping @Sendable (String) async throws -> String?
  ) async throws -> ActionResult {
    var call = Call(method: "backupAccount.finishResetWithPasskey", target: self.handle)
    call.arguments = ["name": name, "relyingParty": relyingParty, "user": user, "origins": origins, "accept": accept]
    call.callbacks["createPasskey"] = { value in try await createPasskey(value.decoded()).json }
    call.callbacks["getPasskey"] = { value in try await getPasskey(value.decoded()).json }
    return try await Bridge.shared.run(call).decoded()
  }

  /// Replaces the key, and ends all other recovery methods. End the lost device's login first.
  ///
  /// - Parameters:
  ///   - newPasscode: One that the account has never had.
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  ///   - recoveryCode: From `newRecoveryCode`, once the person has saved it. You should always pass one.
  public func reportLostDevice(
    newPasscode: String,
    accept: [Loss]? = nil,
    recoveryCode: String? = nil
  ) async throws -> ActionResult {
    var call = Call(method: "backupAccount.reportLostDevice", target: self.handle)
    call.arguments = ["newPasscode": newPasscode, "accept": accept, "recoveryCode": recoveryCode]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Resolves the alert of an unfinished rotation.
  ///
  /// - Parameters:
  ///   - passcode: The one that was chosen for the rotation.
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  public func finishRotation(passcode: String, accept: [Loss]? = nil) async throws -> ActionResult {
    var call = Call(method: "backupAccount.finishRotation", target: self.handle)
    call.arguments = ["passcode": passcode, "accept": accept]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Turns backups off on all devices: it deletes the key from the fleet. It asks to confirm.
  ///
  /// - Parameters:
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  public func turnOff(accept: [Loss]? = nil) async throws -> ActionResult {
    var call = Call(method: "backupAccount.turnOff", target: self.handle)
    call.arguments = ["accept": accept]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Hides an alert whose `actions` allow it.
  ///
  /// - Parameters:
  ///   - id: Of one of the state's `alerts`.
  public func dismiss(id: String) async throws -> ActionResult {
    var call = Call(method: "backupAccount.dismiss", target: self.handle)
    call.arguments = ["id": id]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Removes this person's keys from the device. Call it before you end their login, and then close this object.
  ///
  /// - Parameters:
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  public func signOut(accept: [Loss]? = nil) async throws -> ActionResult {
    var call = Call(method: "backupAccount.signOut", target: self.handle)
    call.arguments = ["accept": accept]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Reads your app's own secrets, which follow the key through rotations and moves.
  public func secrets() async throws -> SecretsResult {
    let call = Call(method: "backupAccount.secrets", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Keeps a secret of your app under the key. It asks to confirm if the name has another value.
  ///
  /// - Parameters:
  ///   - name: At most 32 bytes.
  ///   - value: An account has at most 16 secrets, with 4,096 bytes in all.
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  public func setSecret(name: String, value: Data, accept: [Loss]? = nil) async throws -> ActionResult {
    var call = Call(method: "backupAccount.setSecret", target: self.handle)
    call.arguments = ["name": name, "value": value, "accept": accept]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Removes a secret. It asks to confirm, unless the secret is gone already.
  ///
  /// - Parameters:
  ///   - name: At most 32 bytes.
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  public func removeSecret(name: String, accept: [Loss]? = nil) async throws -> ActionResult {
    var call = Call(method: "backupAccount.removeSecret", target: self.handle)
    call.arguments = ["name": name, "accept": accept]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Lists the recovery contacts.
  public func contacts() async throws -> ContactsResult {
    let call = Call(method: "backupAccount.contacts", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Adds a recovery contact. It calls `verifyPerson`, and asks to confirm if a contact has this name.
  ///
  /// - Parameters:
  ///   - name: What the person calls the contact, in at most 64 bytes.
  ///   - code: From `newRecoveryCode`, once the contact has saved it.
  ///   - needed: How many contacts must help from now on. At first one.
  ///   - waitSeconds: How long the owner can cancel a recovery from now on.
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  public func addContact(
    name: String,
    code: String,
    needed: Int? = nil,
    waitSeconds: Int? = nil,
    accept: [Loss]? = nil
  ) async throws -> ActionResult {
    var call = Call(method: "backupAccount.addContact", target: self.handle)
    call.arguments = ["name": name, "code": code, "needed": needed, "waitSeconds": waitSeconds, "accept": accept]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Removes a recovery contact. It asks to confirm, calls `verifyPerson`, and refuses the last method.
  ///
  /// - Parameters:
  ///   - name: As `contacts` lists it.
  ///   - needed: How many contacts must help from now on. At first one.
  ///   - waitSeconds: How long the owner can cancel a recovery from now on.
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  public func removeContact(
    name: String,
    needed: Int? = nil,
    waitSeconds: Int? = nil,
    accept: [Loss]? = nil
  ) async throws -> ActionResult {
    var call = Call(method: "backupAccount.removeContact", target: self.handle)
    call.arguments = ["name": name, "needed": needed, "waitSeconds": waitSeconds, "accept": accept]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Gives the claim that your staff name in a reset order for this device. It sends no request.
  public func resetClaim() async throws -> String {
    let call = Call(method: "backupAccount.resetClaim", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Deletes the account without its key. It asks to confirm. Call it again after the waiting time.
  ///
  /// - Parameters:
  ///   - accept: The `losses` of a result that asks to confirm, once the person has agreed.
  ///   - resetOrder: The text of your staff's signed order, which names this device's `resetClaim`. Nobody can cancel
  ///     it.
  public func requestDeletion(accept: [Loss]? = nil, resetOrder: String? = nil) async throws -> ActionResult {
    var call = Call(method: "backupAccount.requestDeletion", target: self.handle)
    call.arguments = ["accept": accept, "resetOrder": resetOrder]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Refreshes the state, and gives the fleet's safety number and the account's events. It throws if the fleet fails.
  public func overview() async throws -> AccountOverview {
    let call = Call(method: "backupAccount.overview", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Moves the account out of retiring fleets, as a refresh does, and lists what stays behind.
  ///
  /// - Parameters:
  ///   - endSuperseded: The person agrees to end what an earlier call listed in `superseded`. It calls
  ///     `verifyPerson`.
  public func move(endSuperseded: Bool? = nil) async throws -> MoveResult {
    var call = Call(method: "backupAccount.move", target: self.handle)
    call.arguments = ["endSuperseded": endSuperseded]
    return try await Bridge.shared.run(call).decoded()
  }

  /// Continues the changes that this device has announced, or that were interrupted. It throws if the fleet fails.
  public func resumeChanges() async throws -> [Resumed] {
    let call = Call(method: "backupAccount.resumeChanges", target: self.handle)
    return try await Bridge.shared.run(call).decoded()
  }

  /// Opens the backups of the app's folder and database. It makes no request. They are closed with the account.
  ///
  /// - Parameters:
  ///   - url: Where your app's server runs `historyHandler`.
  ///   - folder: The app's data. All files below it are backed up.
  ///   - database: Without it, the folder may have no database that is open.
  ///   - device: Names this device in its snapshots.
  ///   - checkBytesPerWeek: How much a backup downloads once a week to verify contents. By default 10 MB.
  ///   - overdueDays: After so many days without a backup there is an alert. By default 3.
  ///   - compressFiles: False stores files uncompressed. The database is always compressed.
  ///   - exclude: The files and folders to leave out, such as `cache` or `*.tmp`.
  ///   - followLinks: The paths in the folder that may be links to folders.
  ///   - keepDays: For how many days this device's earlier backups are kept. By default 30.
  ///   - appVersion: It is listed with each snapshot.
  ///   - isDatabaseKeyElsewhere: True if a new device gets that key by other means.
  ///   - otherDatabases: The further databases that the app keeps open.
  ///   - rewrites: The files that the app empties or shortens on purpose, such as `*.log`.
  ///   - syncsDevices: True if the app synchronises a person's devices by itself.
  ///   - getDatabaseKey: For an encrypted database: gives the key that opens it now. Each snapshot keeps that key.
  ///   - setDatabaseKey: Saves the key with which the app opens the database from now on. A restore calls it inside
  ///     `whileClosed`.
  ///   - headers: Gives the headers of this person's login, for that server.
  public func openBackups(
    url: String,
    folder: URL,
    database: (any LentDatabase)? = nil,
    device: String? = nil,
    checkBytesPerWeek: Int? = nil,
    overdueDays: Int? = nil,
    compressFiles: Bool? = nil,
    exclude: [String]? = nil,
    followLinks: [String]? = nil,
    keepDays: Int? = nil,
    appVersion: String? = nil,
    isDatabaseKeyElsewhere: Bool? = nil,
    otherDatabases: [any LentDatabase]? = nil,
    rewrites: [String]? = nil,
    syncsDevices: Bool? = nil,
    getDatabaseKey: (@Sendable () async throws -> String)? = nil,
    setDatabaseKey: (@Sendable (String) async throws -> Void)? = nil,
    headers: @escaping @Sendable () async throws -> [String: String]
  ) async throws -> Backups {
    let states = StateSource<BackupsState>()
    var call = Call(method: "backupAccount.openBackups", target: self.handle)
    call.arguments = [
      "url": url,
      "folder": folder,
      "device": device,
      "checkBytesPerWeek": checkBytesPerWeek,
      "overdueDays": overdueDays,
      "compressFiles": compressFiles,
      "exclude": exclude,
      "followLinks": followLinks,
      "keepDays": keepDays,
      "appVersion": appVersion,
      "isDatabaseKeyElsewhere": isDatabaseKeyElsewhere,
      "rewrites": rewrites,
      "syncsDevices": syncsDevices,
    ]
    call.callbacks["database"] = database?.callback()
    if let getDatabaseKey {
      call.callbacks["getDatabaseKey"] = { _ in try await getDatabaseKey().json }
    }
    if let setDatabaseKey {
      call.callbacks["setDatabaseKey"] = { value in
        try await setDatabaseKey(value.decoded())
        return .null
      }
    }
    call.callbackLists["otherDatabases"] = otherDatabases?.map { $0.callback() }
    call.callbacks["onState"] = states.callback
    call.callbacks["headers"] = { _ in try await headers().json }
    return try await Backups(Bridge.shared.create(call), states)
  }
}
