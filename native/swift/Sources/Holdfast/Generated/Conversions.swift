// `npm run native` writes this file. Do not edit it.
import Foundation

extension AccountAction: FromJSON {}

extension AccountAlert: FromJSON {
  init(json: JSON) throws {
    id = try json["id"].decoded()
    kind = try json["kind"].decoded()
    isUrgent = try json["isUrgent"].decoded()
    message = try json["message"].decoded()
    actions = try json["actions"].decoded()
    change = try json["change"].decoded()
    methods = try json["methods"].decoded()
    requestedAtMs = try json["requestedAtMs"].decoded()
    effectiveAtMs = try json["effectiveAtMs"].decoded()
    isOwn = try json["isOwn"].decoded()
    conflicts = try json["conflicts"].decoded()
    snapshot = try json["snapshot"].decoded()
    count = try json["count"].decoded()
    lastGuessAtMs = try json["lastGuessAtMs"].decoded()
    method = try json["method"].decoded()
    name = try json["name"].decoded()
    noticedAtMs = try json["noticedAtMs"].decoded()
  }
}

extension AccountEvent: FromJSON {
  init(json: JSON) throws {
    kind = try json["kind"].decoded()
    method = try json["method"].decoded()
    count = try json["count"].decoded()
    timeMs = try json["timeMs"].decoded()
    certain = try json["certain"].decoded()
  }
}

extension AccountItem: FromJSON {
  init(json: JSON) throws {
    kind = try json["kind"].decoded()
    name = try json["name"].decoded()
    fleet = try json["fleet"].decoded()
  }
}

extension AccountMethod: FromJSON {
  init(json: JSON) throws {
    id = try json["id"].decoded()
    kind = try json["kind"].decoded()
    name = try json["name"].decoded()
    relyingParty = try json["relyingParty"].decoded()
  }
}

extension AccountOverview: FromJSON {
  init(json: JSON) throws {
    accountId = try json["accountId"].decoded()
    safetyNumber = try json["safetyNumber"].decoded()
    events = try json["events"].decoded()
    unmoved = try json["unmoved"].decoded()
    unreached = try json["unreached"].decoded()
  }
}

extension AccountProblem: FromJSON {
  init(json: JSON) throws {
    code = try json["code"].decoded()
    message = try json["message"].decoded()
    detail = try json["detail"].decoded()
  }
}

extension AccountScreen: FromJSON {}

extension AccountSource: FromJSON {}

extension AccountState: FromJSON {
  init(json: JSON) throws {
    screen = try json["screen"].decoded()
    alerts = try json["alerts"].decoded()
    actions = try json["actions"].decoded()
    canBackUp = try json["canBackUp"].decoded()
    methods = try json["methods"].decoded()
    isBusy = try json["isBusy"].decoded()
    guessesLeft = try json["guessesLeft"].decoded()
    retryAtMs = try json["retryAtMs"].decoded()
    resetAtMs = try json["resetAtMs"].decoded()
    checkedAtMs = try json["checkedAtMs"].decoded()
    problem = try json["problem"].decoded()
    hasPrintedKey = try json["hasPrintedKey"].decoded()
    source = try json["source"].decoded()
  }
}

extension ActionResult: FromJSON {
  init(json: JSON) throws {
    switch try String(json: json["kind"]) {
    case "done":
      self = try .done(
        message: json["message"].decoded(),
        cancelled: json["cancelled"].decoded(),
        handle: json["handle"].decoded(),
        ended: json["ended"].decoded()
      )
    case "wrong":
      self = try .wrong(message: json["message"].decoded(), guessesLeft: json["guessesLeft"].decoded())
    case "locked":
      self = try .locked(message: json["message"].decoded())
    case "wait":
      self = try .wait(message: json["message"].decoded(), untilMs: json["untilMs"].decoded())
    case "refused":
      self = try .refused(message: json["message"].decoded(), reason: json["reason"].decoded())
    case "confirm":
      self = try .confirm(message: json["message"].decoded(), losses: json["losses"].decoded())
    case "earlier-key":
      self = try .earlierKey(message: json["message"].decoded())
    case "state-changed":
      self = try .stateChanged(message: json["message"].decoded())
    case "unavailable":
      self = try .unavailable(
        code: json["code"].decoded(),
        message: json["message"].decoded(),
        detail: json["detail"].decoded()
      )
    default:
      throw JSON.mismatch
    }
  }
}

extension AlertAnswer: FromJSON {
  init(json: JSON) throws {
    id = try json["id"].decoded()
    label = try json["label"].decoded()
  }
}

extension AlertKind: FromJSON {}

extension AnswerId: ToJSON {}

extension AnswerId: FromJSON {}

extension BackupAlert: FromJSON {
  init(json: JSON) throws {
    id = try json["id"].decoded()
    kind = try json["kind"].decoded()
    isUrgent = try json["isUrgent"].decoded()
    message = try json["message"].decoded()
    actions = try json["actions"].decoded()
    change = try json["change"].decoded()
    methods = try json["methods"].decoded()
    requestedAtMs = try json["requestedAtMs"].decoded()
    effectiveAtMs = try json["effectiveAtMs"].decoded()
    isOwn = try json["isOwn"].decoded()
    conflicts = try json["conflicts"].decoded()
    snapshot = try json["snapshot"].decoded()
    count = try json["count"].decoded()
    lastGuessAtMs = try json["lastGuessAtMs"].decoded()
    method = try json["method"].decoded()
    name = try json["name"].decoded()
    noticedAtMs = try json["noticedAtMs"].decoded()
    answers = try json["answers"].decoded()
    snapshotId = try json["snapshotId"].decoded()
    timeMs = try json["timeMs"].decoded()
    device = try json["device"].decoded()
    names = try json["names"].decoded()
    hasEnded = try json["hasEnded"].decoded()
    neededBytes = try json["neededBytes"].decoded()
    snapshotIds = try json["snapshotIds"].decoded()
    changedAtMs = try json["changedAtMs"].decoded()
    isRestored = try json["isRestored"].decoded()
    holders = try json["holders"].decoded()
  }
}

extension BackupOutcome: FromJSON {}

extension BackupResult: FromJSON {
  init(json: JSON) throws {
    kind = try json["kind"].decoded()
    message = try json["message"].decoded()
    urgentAlerts = try json["urgentAlerts"].decoded()
    isRetryable = try json["isRetryable"].decoded()
    problem = try json["problem"].decoded()
    databaseFindings = try json["databaseFindings"].decoded()
  }
}

extension BackupsState: FromJSON {
  init(json: JSON) throws {
    alerts = try json["alerts"].decoded()
    isBusy = try json["isBusy"].decoded()
    lastBackupAtMs = try json["lastBackupAtMs"].decoded()
    problem = try json["problem"].decoded()
    restoring = try json["restoring"].decoded()
    progress = try json["progress"].decoded()
  }
}

extension BackupsUsage: FromJSON {
  init(json: JSON) throws {
    bytes = try json["bytes"].decoded()
    holders = try json["holders"].decoded()
  }
}

extension ChangeOutcome: FromJSON {}

extension Conflict: FromJSON {
  init(json: JSON) throws {
    kind = try json["kind"].decoded()
    state = try json["state"].decoded()
  }
}

extension ConflictState: FromJSON {}

extension Contacts: FromJSON {
  init(json: JSON) throws {
    names = try json["names"].decoded()
    needed = try json["needed"].decoded()
    waitSeconds = try json["waitSeconds"].decoded()
    ofEarlierKey = try json["ofEarlierKey"].decoded()
  }
}

extension ContactsResult: FromJSON {
  init(json: JSON) throws {
    result = try json["result"].decoded()
    contacts = try json["contacts"].decoded()
  }
}

extension FromSnapshot: FromJSON {
  init(json: JSON) throws {
    takenMs = try json["takenMs"].decoded()
    isLater = try json["isLater"].decoded()
  }
}

extension GuardedAction: FromJSON {}

extension HistoryProgress: FromJSON {
  init(json: JSON) throws {
    done = try json["done"].decoded()
    total = try json["total"].decoded()
    bytes = try json["bytes"].decoded()
    uploadedBytes = try json["uploadedBytes"].decoded()
    downloadedBytes = try json["downloadedBytes"].decoded()
    totalBytes = try json["totalBytes"].decoded()
    phase = try json["phase"].decoded()
  }
}

extension HolderKind: FromJSON {}

extension ItemInfo: FromJSON {
  init(json: JSON) throws {
    name = try json["name"].decoded()
    bytes = try json["bytes"].decoded()
  }
}

extension LoginRequest: FromJSON {
  init(json: JSON) throws {
    nonce = try json["nonce"].decoded()
    clientKey = try json["clientKey"].decoded()
    isRenewal = try json["isRenewal"].decoded()
  }
}

extension Loss: ToJSON {}

extension Loss: FromJSON {}

extension MethodKind: FromJSON {}

extension MoveResult: FromJSON {
  init(json: JSON) throws {
    result = try json["result"].decoded()
    moved = try json["moved"].decoded()
  }
}

extension Moved: FromJSON {
  init(json: JSON) throws {
    fleet = try json["fleet"].decoded()
    moved = try json["moved"].decoded()
    ended = try json["ended"].decoded()
    left = try json["left"].decoded()
    superseded = try json["superseded"].decoded()
  }
}

extension PasskeyUser: ToJSON {
  var json: JSON {
    ["name": name, "displayName": displayName]
  }
}

extension PendingKind: FromJSON {}

extension PreparedBackup: FromJSON {
  init(json: JSON) throws {
    urgentAlerts = try json["urgentAlerts"].decoded()
    key = try json["key"].decoded()
  }
}

extension ProgressPhase: FromJSON {}

extension RelyingParty: ToJSON {
  var json: JSON {
    ["id": id, "name": name]
  }
}

extension RestoreStage: FromJSON {}

extension Resumed: FromJSON {
  init(json: JSON) throws {
    kind = try json["kind"].decoded()
    outcome = try json["outcome"].decoded()
  }
}

extension SecretsResult: FromJSON {
  init(json: JSON) throws {
    result = try json["result"].decoded()
    secrets = try json["secrets"].decoded()
  }
}

extension SnapshotInfo: FromJSON {
  init(json: JSON) throws {
    id = try json["id"].decoded()
    status = try json["status"].decoded()
    earlierKey = try json["earlierKey"].decoded()
    isDefault = try json["isDefault"].decoded()
    isRival = try json["isRival"].decoded()
    mayBeReplaced = try json["mayBeReplaced"].decoded()
    timeMs = try json["timeMs"].decoded()
    items = try json["items"].decoded()
    bytes = try json["bytes"].decoded()
    device = try json["device"].decoded()
    parent = try json["parent"].decoded()
    changedAtMs = try json["changedAtMs"].decoded()
    appVersion = try json["appVersion"].decoded()
    isCorrupt = try json["isCorrupt"].decoded()
    isReplaced = try json["isReplaced"].decoded()
    isThisDevice = try json["isThisDevice"].decoded()
    isProposed = try json["isProposed"].decoded()
    isEmpty = try json["isEmpty"].decoded()
  }
}

extension SnapshotStatus: FromJSON {}

extension SpaceHolder: FromJSON {
  init(json: JSON) throws {
    kind = try json["kind"].decoded()
    label = try json["label"].decoded()
    bytes = try json["bytes"].decoded()
    ownBytes = try json["ownBytes"].decoded()
    snapshotId = try json["snapshotId"].decoded()
  }
}

extension VaultPolicy: ToJSON {
  var json: JSON {
    ["guesses": guesses, "coolingOffSeconds": coolingOffSeconds, "graceSeconds": graceSeconds, "pinDigits": pinDigits]
  }
}
