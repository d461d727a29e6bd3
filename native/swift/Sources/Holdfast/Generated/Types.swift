// `npm run native` writes this file. Do not edit it.
import Foundation

/// Names a method of `BackupAccount`, or a family such as `unlockWithKey`. A later release may add values.
public struct AccountAction: RawRepresentable, Sendable, Hashable {
  public let rawValue: String

  public init(rawValue: String) {
    self.rawValue = rawValue
  }

  public static let turnOn = Self(rawValue: "turnOn")
  public static let unlock = Self(rawValue: "unlock")
  public static let checkPasscode = Self(rawValue: "checkPasscode")
  public static let changePasscode = Self(rawValue: "changePasscode")
  public static let addMethod = Self(rawValue: "addMethod")
  public static let removeMethod = Self(rawValue: "removeMethod")
  public static let cancelPendingChanges = Self(rawValue: "cancelPendingChanges")
  public static let requestReset = Self(rawValue: "requestReset")
  public static let finishReset = Self(rawValue: "finishReset")
  public static let reportLostDevice = Self(rawValue: "reportLostDevice")
  public static let finishRotation = Self(rawValue: "finishRotation")
  public static let turnOff = Self(rawValue: "turnOff")
  public static let dismiss = Self(rawValue: "dismiss")
  public static let refresh = Self(rawValue: "refresh")
  public static let signOut = Self(rawValue: "signOut")
}

/// Something that needs the person's attention. Times are milliseconds since 1970.
public struct AccountAlert: Sendable, Equatable {
  /// The same for as long as the cause is. Use it to notify only once, and for `dismiss`.
  public var id: String
  public var kind: AlertKind
  /// Backups have stopped, or the key is at risk. Show it as a system notification too.
  public var isUrgent: Bool
  /// For the person, in English.
  public var message: String
  /// Each of these resolves it. The best one comes first.
  public var actions: [AccountAction]
  /// Of a pending change.
  public var change: PendingKind?
  /// What a pending change is about.
  public var methods: [MethodKind]?
  /// Of a pending change, or an order to reset.
  public var requestedAtMs: Int?
  /// From when a pending change can take effect.
  public var effectiveAtMs: Int?
  /// Whether this device has requested the pending change.
  public var isOwn: Bool?
  /// What a restored fleet lacks.
  public var conflicts: [Conflict]?
  /// Of a restored fleet.
  public var snapshot: FromSnapshot?
  /// The number of wrong guesses on other devices.
  public var count: Int?
  /// When the last of them was made.
  public var lastGuessAtMs: Int?
  /// What a change was about, or the only method of the account.
  public var method: MethodKind?
  /// Of a passkey that another device has added or removed. Show it as text: a thief may have chosen it.
  public var name: String?
  /// When this device learned of the change of another device.
  public var noticedAtMs: Int?

  public init(
    id: String,
    kind: AlertKind,
    isUrgent: Bool,
    message: String,
    actions: [AccountAction],
    change: PendingKind? = nil,
    methods: [MethodKind]? = nil,
    requestedAtMs: Int? = nil,
    effectiveAtMs: Int? = nil,
    isOwn: Bool? = nil,
    conflicts: [Conflict]? = nil,
    snapshot: FromSnapshot? = nil,
    count: Int? = nil,
    lastGuessAtMs: Int? = nil,
    method: MethodKind? = nil,
    name: String? = nil,
    noticedAtMs: Int? = nil
  ) {
    self.id = id
    self.kind = kind
    self.isUrgent = isUrgent
    self.message = message
    self.actions = actions
    self.change = change
    self.methods = methods
    self.requestedAtMs = requestedAtMs
    self.effectiveAtMs = effectiveAtMs
    self.isOwn = isOwn
    self.conflicts = conflicts
    self.snapshot = snapshot
    self.count = count
    self.lastGuessAtMs = lastGuessAtMs
    self.method = method
    self.name = name
    self.noticedAtMs = noticedAtMs
  }
}

/// Something that happened to the account.
public struct AccountEvent: Sendable, Equatable {
  /// Such as `guess`, `success`, `replaced` or `locked`.
  public var kind: String
  public var method: MethodKind?
  public var count: Int
  /// When it happened last, in milliseconds since 1970. It is 0 if no node knows.
  public var timeMs: Int
  /// More nodes report it than may lie.
  public var certain: Bool

  public init(kind: String, method: MethodKind? = nil, count: Int, timeMs: Int, certain: Bool) {
    self.kind = kind
    self.method = method
    self.count = count
    self.timeMs = timeMs
    self.certain = certain
  }
}

/// A recovery method or the secrets, in one fleet.
public struct AccountItem: Sendable, Equatable {
  public var kind: MethodKind
  /// Of a passkey or a contact. Show it as text: a thief may have chosen it.
  public var name: String?
  public var fleet: String

  public init(kind: MethodKind, name: String? = nil, fleet: String) {
    self.kind = kind
    self.name = name
    self.fleet = fleet
  }
}

/// A recovery method that opens the current key.
public struct AccountMethod: Sendable, Equatable {
  /// For `removeMethod`.
  public var id: String
  public var kind: MethodKind
  /// Of a passkey. Show it as text: a thief may have chosen it.
  public var name: String?
  /// Of a passkey: its domain.
  public var relyingParty: String?

  public init(id: String, kind: MethodKind, name: String? = nil, relyingParty: String? = nil) {
    self.id = id
    self.kind = kind
    self.name = name
    self.relyingParty = relyingParty
  }
}

/// The details of an account that its state leaves out.
public struct AccountOverview: Sendable, Equatable {
  /// Names the account in all fleets.
  public var accountId: String
  /// People who see the same digits use the same fleet keys.
  public var safetyNumber: [String]
  /// The newest first.
  public var events: [AccountEvent]
  /// Retiring fleets that still have something of the key.
  public var unmoved: [String]
  /// Retiring fleets that did not answer.
  public var unreached: [String]

  public init(
    accountId: String,
    safetyNumber: [String],
    events: [AccountEvent],
    unmoved: [String],
    unreached: [String]
  ) {
    self.accountId = accountId
    self.safetyNumber = safetyNumber
    self.events = events
    self.unmoved = unmoved
    self.unreached = unreached
  }
}

/// Why the fleet, the key store or a backup fails.
public struct AccountProblem: Sendable, Equatable {
  /// The code of the error.
  public var code: String
  /// For the person, in English.
  public var message: String
  /// For your logs.
  public var detail: String

  public init(code: String, message: String, detail: String) {
    self.code = code
    self.message = message
    self.detail = detail
  }
}

/// The screen that fits the account on this device.
public enum AccountScreen: String, Sendable, CaseIterable {
  case loading
  case unavailable
  case off
  case on
  case needsUnlock = "needs-unlock"
  case locked
  case resetPending = "reset-pending"
  case resetReady = "reset-ready"
  case signedOut = "signed-out"
}

/// Who decides which key is current.
public enum AccountSource: String, Sendable, CaseIterable {
  case storage
  case fleet
}

/// What to show. Times are milliseconds since 1970.
public struct AccountState: Sendable, Equatable {
  public var screen: AccountScreen
  /// The most urgent first. Show them on every screen.
  public var alerts: [AccountAlert]
  /// What the person can do on this screen.
  public var actions: [AccountAction]
  /// Whether `prepareBackup` gives a key.
  public var canBackUp: Bool
  /// A locked passcode is not among them.
  public var methods: [AccountMethod]
  /// True while an action or `refresh` runs.
  public var isBusy: Bool
  /// Set exactly if `methods` has a passcode.
  public var guessesLeft: Int?
  /// Set while the next guess at the passcode must wait.
  public var retryAtMs: Int?
  /// On the two screens of a reset: from when it can be finished.
  public var resetAtMs: Int?
  /// When the fleet last answered.
  public var checkedAtMs: Int?
  /// If it is set, the rest is as of `checkedAtMs`.
  public var problem: AccountProblem?
  /// Whether a printed key opens the backups. `methods` does not list it.
  public var hasPrintedKey: Bool?
  /// With the storage, a new key is a printed key. If it is absent, the fleet decides.
  public var source: AccountSource?

  public init(
    screen: AccountScreen,
    alerts: [AccountAlert],
    actions: [AccountAction],
    canBackUp: Bool,
    methods: [AccountMethod],
    isBusy: Bool,
    guessesLeft: Int? = nil,
    retryAtMs: Int? = nil,
    resetAtMs: Int? = nil,
    checkedAtMs: Int? = nil,
    problem: AccountProblem? = nil,
    hasPrintedKey: Bool? = nil,
    source: AccountSource? = nil
  ) {
    self.screen = screen
    self.alerts = alerts
    self.actions = actions
    self.canBackUp = canBackUp
    self.methods = methods
    self.isBusy = isBusy
    self.guessesLeft = guessesLeft
    self.retryAtMs = retryAtMs
    self.resetAtMs = resetAtMs
    self.checkedAtMs = checkedAtMs
    self.problem = problem
    self.hasPrintedKey = hasPrintedKey
    self.source = source
  }
}

/// The result of an action.
public enum ActionResult: Sendable, Equatable {
  /// It has succeeded.
  ///
  /// - Parameters:
  ///   - message: For the person, in English.
  ///   - cancelled: How many requests an unlock or a cancellation has ended.
  ///   - handle: Of `requestReset`: a secret that lets another device finish the reset.
  ///   - ended: Of a rotation: the recovery methods that no longer work.
  case done(message: String, cancelled: Int? = nil, handle: String? = nil, ended: [AccountItem]? = nil)
  /// The passcode, code or passkey does not open the key.
  ///
  /// - Parameters:
  ///   - message: For the person, in English.
  case wrong(message: String, guessesLeft: Int? = nil)
  /// No guess is left at the passcode.
  ///
  /// - Parameters:
  ///   - message: For the person, in English.
  case locked(message: String)
  /// It is too early. Nothing goes on by itself.
  ///
  /// - Parameters:
  ///   - message: For the person, in English.
  ///   - untilMs: When to call again, in milliseconds since 1970.
  case wait(message: String, untilMs: Int)
  /// The person must choose or enter something else.
  ///
  /// - Parameters:
  ///   - message: For the person, in English.
  case refused(message: String, reason: String)
  /// Nothing was done. Ask the person, and call again with these as `accept`.
  ///
  /// - Parameters:
  ///   - message: For the person, in English.
  case confirm(message: String, losses: [Loss])
  /// It is not the current key. The device keeps it to open earlier backups.
  ///
  /// - Parameters:
  ///   - message: For the person, in English.
  case earlierKey(message: String)
  /// The account is not as the screen showed it. Show the new state.
  ///
  /// - Parameters:
  ///   - message: For the person, in English.
  case stateChanged(message: String)
  /// The fleet or the device's storage fails. The action may have taken effect, and it is safe to repeat.
  ///
  /// - Parameters:
  ///   - code: The code of the error.
  ///   - message: For the person, in English.
  ///   - detail: For your logs.
  case unavailable(code: String, message: String, detail: String)

  /// For the person, in English.
  public var message: String {
    switch self {
    case .done(let message, _, _, _): message
    case .wrong(let message, _): message
    case .locked(let message): message
    case .wait(let message, _): message
    case .refused(let message, _): message
    case .confirm(let message, _): message
    case .earlierKey(let message): message
    case .stateChanged(let message): message
    case .unavailable(_, let message, _): message
    }
  }
}

/// One button of an alert.
public struct AlertAnswer: Sendable, Equatable {
  public var id: AnswerId
  /// In English.
  public var label: String

  public init(id: AnswerId, label: String) {
    self.id = id
    self.label = label
  }
}

/// What an alert is about. A later release may add values.
public struct AlertKind: RawRepresentable, Sendable, Hashable {
  public let rawValue: String

  public init(rawValue: String) {
    self.rawValue = rawValue
  }

  public static let pendingChange = Self(rawValue: "pending-change")
  public static let resetCancelled = Self(rawValue: "reset-cancelled")
  public static let resetOrder = Self(rawValue: "reset-order")
  public static let fleetRestored = Self(rawValue: "fleet-restored")
  public static let keyReplaced = Self(rawValue: "key-replaced")
  public static let keyDeleted = Self(rawValue: "key-deleted")
  public static let keyMissing = Self(rawValue: "key-missing")
  public static let unfinishedRotation = Self(rawValue: "unfinished-rotation")
  public static let keyGivenOut = Self(rawValue: "key-given-out")
  public static let methodAdded = Self(rawValue: "method-added")
  public static let methodChanged = Self(rawValue: "method-changed")
  public static let methodRemoved = Self(rawValue: "method-removed")
  public static let leftSoftwareFleet = Self(rawValue: "left-software-fleet")
  public static let passcodeReminder = Self(rawValue: "passcode-reminder")
  public static let passcodeLocked = Self(rawValue: "passcode-locked")
  public static let noRecoveryMethod = Self(rawValue: "no-recovery-method")
  public static let wrongGuesses = Self(rawValue: "wrong-guesses")
  public static let interruptedChange = Self(rawValue: "interrupted-change")
  public static let outdatedFleetKeys = Self(rawValue: "outdated-fleet-keys")
  public static let fleetRetiring = Self(rawValue: "fleet-retiring")
  public static let noSecondMethod = Self(rawValue: "no-second-method")
  public static let otherBackup = Self(rawValue: "other-backup")
  public static let vanishedData = Self(rawValue: "vanished-data")
  public static let vanishedFiles = Self(rawValue: "vanished-files")
  public static let unrestoredFiles = Self(rawValue: "unrestored-files")
  public static let storageFull = Self(rawValue: "storage-full")
  public static let unreadableFiles = Self(rawValue: "unreadable-files")
  public static let changingFiles = Self(rawValue: "changing-files")
  public static let damagedBackups = Self(rawValue: "damaged-backups")
  public static let corruptDatabase = Self(rawValue: "corrupt-database")
  public static let noRecentBackup = Self(rawValue: "no-recent-backup")
  public static let checkDue = Self(rawValue: "check-due")
  public static let idleBackup = Self(rawValue: "idle-backup")
  public static let unfinishedRestore = Self(rawValue: "unfinished-restore")
  public static let replacedData = Self(rawValue: "replaced-data")
  public static let otherAccount = Self(rawValue: "other-account")
  public static let printedKeyReminder = Self(rawValue: "printed-key-reminder")
  public static let otherKey = Self(rawValue: "other-key")
  public static let passcodeAvailable = Self(rawValue: "passcode-available")
  public static let fleetHasOtherKey = Self(rawValue: "fleet-has-other-key")
}

/// What the person can answer to an alert about their data. A later release may add values.
public struct AnswerId: RawRepresentable, Sendable, Hashable {
  public let rawValue: String

  public init(rawValue: String) {
    self.rawValue = rawValue
  }

  public static let retry = Self(rawValue: "retry")
  public static let dismiss = Self(rawValue: "dismiss")
  public static let restore = Self(rawValue: "restore")
  public static let giveUp = Self(rawValue: "give-up")
  public static let deleteBackups = Self(rawValue: "delete-backups")
  public static let deleteOtherKeyBackups = Self(rawValue: "delete-other-key-backups")
  public static let verify = Self(rawValue: "verify")
  public static let deleteDeviceBackup = Self(rawValue: "delete-device-backup")
  public static let cancelRestore = Self(rawValue: "cancel-restore")
  public static let adopt = Self(rawValue: "adopt")
}

/// An alert about the key, which has `actions`, or about the data, which has `answers`. Times are milliseconds
/// since 1970.
public struct BackupAlert: Sendable, Equatable {
  /// The same for as long as the cause is. Use it to notify only once, and for `dismiss`.
  public var id: String
  public var kind: AlertKind
  /// Backups have stopped, or the key is at risk. Show it as a system notification too.
  public var isUrgent: Bool
  /// For the person, in English.
  public var message: String
  /// Each of these resolves it. The best one comes first.
  public var actions: [AccountAction]
  /// Of a pending change.
  public var change: PendingKind?
  /// What a pending change is about.
  public var methods: [MethodKind]?
  /// Of a pending change, or an order to reset.
  public var requestedAtMs: Int?
  /// From when a pending change can take effect.
  public var effectiveAtMs: Int?
  /// Whether this device has requested the pending change.
  public var isOwn: Bool?
  /// What a restored fleet lacks.
  public var conflicts: [Conflict]?
  /// Of a restored fleet.
  public var snapshot: FromSnapshot?
  /// The number of wrong guesses on other devices.
  public var count: Int?
  /// When the last of them was made.
  public var lastGuessAtMs: Int?
  /// What a change was about, or the only method of the account.
  public var method: MethodKind?
  /// Of a passkey that another device has added or removed. Show it as text: a thief may have chosen it.
  public var name: String?
  /// When this device learned of the change of another device.
  public var noticedAtMs: Int?
  /// For `Backups.answer`.
  public var answers: [AlertAnswer]
  /// Of another backup, or of the last one before data vanished.
  public var snapshotId: String?
  /// When that snapshot was made.
  public var timeMs: Int?
  /// The device that made the other backup.
  public var device: String?
  /// The files that it is about, by their paths in the folder.
  public var names: [String]?
  /// Of unrestored files: they are damaged, or other files are in their place.
  public var hasEnded: Bool?
  /// What a full storage lacks.
  public var neededBytes: Int?
  /// The damaged backups.
  public var snapshotIds: [String]?
  /// When the other backup's data last changed.
  public var changedAtMs: Int?
  /// Of an idle backup: another device has restored its data.
  public var isRestored: Bool?
  /// What fills a full storage.
  public var holders: [SpaceHolder]?

  public init(
    id: String,
    kind: AlertKind,
    isUrgent: Bool,
    message: String,
    actions: [AccountAction],
    change: PendingKind? = nil,
    methods: [MethodKind]? = nil,
    requestedAtMs: Int? = nil,
    effectiveAtMs: Int? = nil,
    isOwn: Bool? = nil,
    conflicts: [Conflict]? = nil,
    snapshot: FromSnapshot? = nil,
    count: Int? = nil,
    lastGuessAtMs: Int? = nil,
    method: MethodKind? = nil,
    name: String? = nil,
    noticedAtMs: Int? = nil,
    answers: [AlertAnswer],
    snapshotId: String? = nil,
    timeMs: Int? = nil,
    device: String? = nil,
    names: [String]? = nil,
    hasEnded: Bool? = nil,
    neededBytes: Int? = nil,
    snapshotIds: [String]? = nil,
    changedAtMs: Int? = nil,
    isRestored: Bool? = nil,
    holders: [SpaceHolder]? = nil
  ) {
    self.id = id
    self.kind = kind
    self.isUrgent = isUrgent
    self.message = message
    self.actions = actions
    self.change = change
    self.methods = methods
    self.requestedAtMs = requestedAtMs
    self.effectiveAtMs = effectiveAtMs
    self.isOwn = isOwn
    self.conflicts = conflicts
    self.snapshot = snapshot
    self.count = count
    self.lastGuessAtMs = lastGuessAtMs
    self.method = method
    self.name = name
    self.noticedAtMs = noticedAtMs
    self.answers = answers
    self.snapshotId = snapshotId
    self.timeMs = timeMs
    self.device = device
    self.names = names
    self.hasEnded = hasEnded
    self.neededBytes = neededBytes
    self.snapshotIds = snapshotIds
    self.changedAtMs = changedAtMs
    self.isRestored = isRestored
    self.holders = holders
  }
}

/// What became of a backup. A later release may add values.
public struct BackupOutcome: RawRepresentable, Sendable, Hashable {
  public let rawValue: String

  public init(rawValue: String) {
    self.rawValue = rawValue
  }

  public static let done = Self(rawValue: "done")
  public static let partial = Self(rawValue: "partial")
  public static let skipped = Self(rawValue: "skipped")
  public static let failed = Self(rawValue: "failed")
}

/// The result of `Backups.backUp`.
public struct BackupResult: Sendable, Equatable {
  /// `partial` lacks the files that an alert names. It is `skipped` if backups are off, or without a key or data.
  public var kind: BackupOutcome
  /// For the person, in English.
  public var message: String
  /// Show each as a system notification. After a cancellation, the state has them.
  public var urgentAlerts: [BackupAlert]
  /// Whether a try before the next scheduled one may get further.
  public var isRetryable: Bool
  /// Why there is no backup, or why a step after it failed.
  public var problem: AccountProblem?
  /// For the developer: what SQLite’s check has found.
  public var databaseFindings: [String]?

  public init(
    kind: BackupOutcome,
    message: String,
    urgentAlerts: [BackupAlert],
    isRetryable: Bool,
    problem: AccountProblem? = nil,
    databaseFindings: [String]? = nil
  ) {
    self.kind = kind
    self.message = message
    self.urgentAlerts = urgentAlerts
    self.isRetryable = isRetryable
    self.problem = problem
    self.databaseFindings = databaseFindings
  }
}

/// What to show about the backups.
public struct BackupsState: Sendable, Equatable {
  /// Those of the key and of the data, the urgent ones first. Show them on every screen.
  public var alerts: [BackupAlert]
  /// True while a backup, a restore, an answer or an erasure runs.
  public var isBusy: Bool
  /// When the last backup finished, in milliseconds since 1970.
  public var lastBackupAtMs: Int?
  /// Why the last backup or restore did not finish.
  public var problem: AccountProblem?
  /// Set while a restore is unfinished. From `files` on, the app has its database.
  public var restoring: RestoreStage?
  /// How far the running call has come.
  public var progress: HistoryProgress?

  public init(
    alerts: [BackupAlert],
    isBusy: Bool,
    lastBackupAtMs: Int? = nil,
    problem: AccountProblem? = nil,
    restoring: RestoreStage? = nil,
    progress: HistoryProgress? = nil
  ) {
    self.alerts = alerts
    self.isBusy = isBusy
    self.lastBackupAtMs = lastBackupAtMs
    self.problem = problem
    self.restoring = restoring
    self.progress = progress
  }
}

/// The result of `Backups.usage`.
public struct BackupsUsage: Sendable, Equatable {
  public var bytes: Int
  public var holders: [SpaceHolder]

  public init(bytes: Int, holders: [SpaceHolder]) {
    self.bytes = bytes
    self.holders = holders
  }
}

/// Only a change that is `deposited` is active.
public enum ChangeOutcome: String, Sendable, CaseIterable {
  case deposited
  case superseded
  case waiting
  case refused
  case unfinished
  case failed
}

/// A change that this device knows of, and a restored fleet lacks.
public struct Conflict: Sendable, Equatable {
  public var kind: MethodKind
  public var state: ConflictState

  public init(kind: MethodKind, state: ConflictState) {
    self.kind = kind
    self.state = state
  }
}

/// Whether another change has taken its place.
public enum ConflictState: String, Sendable, CaseIterable {
  case missing
  case replaced
}

/// The recovery contacts.
public struct Contacts: Sendable, Equatable {
  public var names: [String]
  /// How many must help.
  public var needed: Int
  /// How long the owner can cancel a recovery.
  public var waitSeconds: Int
  /// There are contacts who open an earlier key.
  public var ofEarlierKey: Bool

  public init(names: [String], needed: Int, waitSeconds: Int, ofEarlierKey: Bool) {
    self.names = names
    self.needed = needed
    self.waitSeconds = waitSeconds
    self.ofEarlierKey = ofEarlierKey
  }
}

/// The result of `BackupAccount.contacts`.
public struct ContactsResult: Sendable, Equatable {
  public var result: ActionResult
  /// Set exactly if the result is `done`.
  public var contacts: Contacts?

  public init(result: ActionResult, contacts: Contacts? = nil) {
    self.result = result
    self.contacts = contacts
  }
}

/// The passcode is from before the fleet was restored.
public struct FromSnapshot: Sendable, Equatable {
  /// When the fleet snapshot was taken, in milliseconds since 1970.
  public var takenMs: Int?
  /// Whether the passcode was set after that time, and has come back since.
  public var isLater: Bool?

  public init(takenMs: Int? = nil, isLater: Bool? = nil) {
    self.takenMs = takenMs
    self.isLater = isLater
  }
}

/// An action that needs a verified person. A later release may add values.
public struct GuardedAction: RawRepresentable, Sendable, Hashable {
  public let rawValue: String

  public init(rawValue: String) {
    self.rawValue = rawValue
  }

  public static let changePasscode = Self(rawValue: "changePasscode")
  public static let addMethod = Self(rawValue: "addMethod")
  public static let removeMethod = Self(rawValue: "removeMethod")
  public static let exportKey = Self(rawValue: "exportKey")
  public static let reportLostDevice = Self(rawValue: "reportLostDevice")
  public static let turnOff = Self(rawValue: "turnOff")
  public static let deleteBackups = Self(rawValue: "deleteBackups")
  public static let turnOn = Self(rawValue: "turnOn")
  public static let finishReset = Self(rawValue: "finishReset")
  public static let restore = Self(rawValue: "restore")
  public static let openBackup = Self(rawValue: "openBackup")
  public static let switchKey = Self(rawValue: "switchKey")
}

/// How far a call has come.
public struct HistoryProgress: Sendable, Equatable {
  /// Finished items. A check counts snapshots, and a prune packs.
  public var done: Int
  public var total: Int
  public var bytes: Int
  public var uploadedBytes: Int
  public var downloadedBytes: Int
  /// What `bytes` will reach. A backup lowers it as it finds files unchanged.
  public var totalBytes: Int?
  /// In all phases together, `bytes` of `totalBytes` only rise.
  public var phase: ProgressPhase?

  public init(
    done: Int,
    total: Int,
    bytes: Int,
    uploadedBytes: Int,
    downloadedBytes: Int,
    totalBytes: Int? = nil,
    phase: ProgressPhase? = nil
  ) {
    self.done = done
    self.total = total
    self.bytes = bytes
    self.uploadedBytes = uploadedBytes
    self.downloadedBytes = downloadedBytes
    self.totalBytes = totalBytes
    self.phase = phase
  }
}

/// What takes the space. A later release may add values.
public struct HolderKind: RawRepresentable, Sendable, Hashable {
  public let rawValue: String

  public init(rawValue: String) {
    self.rawValue = rawValue
  }

  public static let device = Self(rawValue: "device")
  public static let vanishedData = Self(rawValue: "vanished-data")
  public static let vanishedFiles = Self(rawValue: "vanished-files")
  public static let replacedData = Self(rawValue: "replaced-data")
  public static let otherKey = Self(rawValue: "other-key")
}

/// An item in a snapshot.
public struct ItemInfo: Sendable, Equatable {
  public var name: String
  public var bytes: Int

  public init(name: String, bytes: Int) {
    self.name = name
    self.bytes = bytes
  }
}

/// What a login needs to bind its token to this device.
public struct LoginRequest: Sendable, Equatable {
  /// The thumbprint of the client key, for the claim `nonce` or `cnf.jkt`.
  public var nonce: String
  /// The public client key, as the JSON text of a JWK.
  public var clientKey: String
  /// The last token no longer serves, so do not return a cached one.
  public var isRenewal: Bool

  public init(nonce: String, clientKey: String, isRenewal: Bool) {
    self.nonce = nonce
    self.clientKey = clientKey
    self.isRenewal = isRenewal
  }
}

/// What an action would lose. A later release may add values.
public struct Loss: RawRepresentable, Sendable, Hashable {
  public let rawValue: String

  public init(rawValue: String) {
    self.rawValue = rawValue
  }

  public static let backups = Self(rawValue: "backups")
  public static let recoveryCode = Self(rawValue: "recovery-code")
  public static let keysOnDevice = Self(rawValue: "keys-on-device")
  public static let otherKey = Self(rawValue: "other-key")
  public static let oldestKeys = Self(rawValue: "oldest-keys")
  public static let deviceData = Self(rawValue: "device-data")
  public static let unsavedData = Self(rawValue: "unsaved-data")
  public static let backedUpData = Self(rawValue: "backed-up-data")
  public static let otherKeyBackups = Self(rawValue: "other-key-backups")
  public static let contact = Self(rawValue: "contact")
  public static let secret = Self(rawValue: "secret")
  public static let severalBackups = Self(rawValue: "several-backups")
  public static let otherAccountData = Self(rawValue: "other-account-data")
  public static let otherDeviceBackups = Self(rawValue: "other-device-backups")
}

/// A recovery method, or other data of an account.
public enum MethodKind: String, Sendable, CaseIterable {
  case passcode
  case recoveryCode = "recovery-code"
  case passkey
  case contacts
  case secrets
  case keyHistory = "key-history"
}

/// The result of `BackupAccount.move`.
public struct MoveResult: Sendable, Equatable {
  public var result: ActionResult
  /// Set exactly if the result is `done`.
  public var moved: Moved?

  public init(result: ActionResult, moved: Moved? = nil) {
    self.result = result
    self.moved = moved
  }
}

/// What a move has done.
public struct Moved: Sendable, Equatable {
  /// The fleet that has the account now.
  public var fleet: String
  public var moved: [AccountItem]
  /// What was deleted because of `endSuperseded`.
  public var ended: [AccountItem]
  /// What stays in a retiring fleet, and ends with it.
  public var left: [AccountItem]
  /// What of that a newer fleet has removed. Ask whether to end it.
  public var superseded: [AccountItem]

  public init(
    fleet: String,
    moved: [AccountItem],
    ended: [AccountItem],
    left: [AccountItem],
    superseded: [AccountItem]
  ) {
    self.fleet = fleet
    self.moved = moved
    self.ended = ended
    self.left = left
    self.superseded = superseded
  }
}

/// The names of the account and the person.
public struct PasskeyUser: Sendable, Equatable {
  public var name: String
  public var displayName: String

  public init(name: String, displayName: String) {
    self.name = name
    self.displayName = displayName
  }
}

/// A reset is a `deletion`. An `unknown` change can be any of the others.
public enum PendingKind: String, Sendable, CaseIterable {
  case deletion
  case replacement
  case recovery
  case unknown
}

/// What a scheduled backup needs.
public struct PreparedBackup: Sendable, Equatable {
  /// Show each as a system notification, also if there is a key.
  public var urgentAlerts: [AccountAlert]
  /// Without it, make no backup.
  public var key: BackupKey?

  public init(urgentAlerts: [AccountAlert], key: BackupKey? = nil) {
    self.urgentAlerts = urgentAlerts
    self.key = key
  }
}

/// What a call of `Backups` is doing. A later release may add values.
public struct ProgressPhase: RawRepresentable, Sendable, Hashable {
  public let rawValue: String

  public init(rawValue: String) {
    self.rawValue = rawValue
  }

  public static let backup = Self(rawValue: "backup")
  public static let database = Self(rawValue: "database")
  public static let replacedData = Self(rawValue: "replaced-data")
  public static let files = Self(rawValue: "files")
  public static let repack = Self(rawValue: "repack")
  public static let check = Self(rawValue: "check")
}

/// Your domain, and a name to show.
public struct RelyingParty: Sendable, Equatable {
  public var id: String
  public var name: String

  public init(id: String, name: String) {
    self.id = id
    self.name = name
  }
}

/// What a restore fetches next. A later release may add values.
public struct RestoreStage: RawRepresentable, Sendable, Hashable {
  public let rawValue: String

  public init(rawValue: String) {
    self.rawValue = rawValue
  }

  public static let database = Self(rawValue: "database")
  public static let files = Self(rawValue: "files")
}

/// What became of a change.
public struct Resumed: Sendable, Equatable {
  public var kind: MethodKind
  public var outcome: ChangeOutcome

  public init(kind: MethodKind, outcome: ChangeOutcome) {
    self.kind = kind
    self.outcome = outcome
  }
}

/// The result of `BackupAccount.secrets`.
public struct SecretsResult: Sendable, Equatable {
  public var result: ActionResult
  /// By their names. Set exactly if the result is `done`.
  public var secrets: [String: Data]?

  public init(result: ActionResult, secrets: [String: Data]? = nil) {
    self.result = result
    self.secrets = secrets
  }
}

/// One backup in a history.
public struct SnapshotInfo: Sendable, Equatable {
  public var id: String
  public var status: SnapshotStatus
  /// A rotation has replaced its key.
  public var earlierKey: Bool
  /// It is the only backup, so a restore without an id takes it.
  public var isDefault: Bool
  /// It is one of several backups, or has an earlier key. It may have data that no other has.
  public var isRival: Bool
  /// There are signs of a later key.
  public var mayBeReplaced: Bool
  /// In milliseconds since 1970, by the clock of its device.
  public var timeMs: Int?
  public var items: Int?
  public var bytes: Int?
  public var device: String?
  /// The snapshot that it continues.
  public var parent: String?
  /// When its data last changed, in milliseconds since 1970.
  public var changedAtMs: Int?
  public var appVersion: String?
  /// The database had damaged pages when it was backed up.
  public var isCorrupt: Bool?
  /// A restore has replaced this data. It is no device's backup.
  public var isReplaced: Bool?
  /// In `devices`: it is the last backup of this device.
  public var isThisDevice: Bool?
  /// In `devices`: the last question of `restore` has proposed it.
  public var isProposed: Bool?
  /// Its device has had no row and no file since its first backup.
  public var isEmpty: Bool?

  public init(
    id: String,
    status: SnapshotStatus,
    earlierKey: Bool,
    isDefault: Bool,
    isRival: Bool,
    mayBeReplaced: Bool,
    timeMs: Int? = nil,
    items: Int? = nil,
    bytes: Int? = nil,
    device: String? = nil,
    parent: String? = nil,
    changedAtMs: Int? = nil,
    appVersion: String? = nil,
    isCorrupt: Bool? = nil,
    isReplaced: Bool? = nil,
    isThisDevice: Bool? = nil,
    isProposed: Bool? = nil,
    isEmpty: Bool? = nil
  ) {
    self.id = id
    self.status = status
    self.earlierKey = earlierKey
    self.isDefault = isDefault
    self.isRival = isRival
    self.mayBeReplaced = mayBeReplaced
    self.timeMs = timeMs
    self.items = items
    self.bytes = bytes
    self.device = device
    self.parent = parent
    self.changedAtMs = changedAtMs
    self.appVersion = appVersion
    self.isCorrupt = isCorrupt
    self.isReplaced = isReplaced
    self.isThisDevice = isThisDevice
    self.isProposed = isProposed
    self.isEmpty = isEmpty
  }
}

/// A thief may have made one that is untrusted.
public enum SnapshotStatus: String, Sendable, CaseIterable {
  case ok
  case untrusted
  case damaged
  case missing
}

/// Something that takes space in the storage.
public struct SpaceHolder: Sendable, Equatable {
  public var kind: HolderKind
  /// What to call it, in English.
  public var label: String
  /// All that it uses. Holders share most of that.
  public var bytes: Int
  /// What no other device's backup uses.
  public var ownBytes: Int
  /// Of a device: its backup, for `deleteBackup`.
  public var snapshotId: String?

  public init(kind: HolderKind, label: String, bytes: Int, ownBytes: Int, snapshotId: String? = nil) {
    self.kind = kind
    self.label = label
    self.bytes = bytes
    self.ownBytes = ownBytes
    self.snapshotId = snapshotId
  }
}

/// The limits of the passcodes that this app stores.
public struct VaultPolicy: Sendable, Equatable {
  /// So many wrong guesses in a row lock the passcode: at most 10.
  public var guesses: Int?
  /// How long the owner can cancel a change that was made without the key.
  public var coolingOffSeconds: Int?
  /// How long the nodes keep a locked key.
  public var graceSeconds: Int?
  /// The fewest digits of a PIN: 4 to 6, by default 6.
  public var pinDigits: Int?

  public init(guesses: Int? = nil, coolingOffSeconds: Int? = nil, graceSeconds: Int? = nil, pinDigits: Int? = nil) {
    self.guesses = guesses
    self.coolingOffSeconds = coolingOffSeconds
    self.graceSeconds = graceSeconds
    self.pinDigits = pinDigits
  }
}
