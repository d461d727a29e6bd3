// `npm run native` writes this file. Do not edit it.
import Foundation

extension HoldfastError {
  /// The codes of docs/reference/errors.md. A later release may add more.
  public enum Code: String, Sendable {
    /// Correct the input: it does not have the documented form.
    case malformed
    /// Name another path, or make this one usable.
    case path
    /// Choose another passcode: use more digits, or unrelated words. Nothing was done.
    case weakPasscode = "weak-passcode"
    /// Send less: the documented bound is in the message.
    case tooLarge = "too-large"
    /// Sign the exact bytes with the key that is named.
    case notSigned = "not-signed"
    /// Log in again. A program gets a fresh access token from the account service, and signs with the key that it
    /// names.
    case passRefused = "pass-refused"
    /// Try again when the account service is back. Nothing was counted, and nothing is lost.
    case accountServiceAway = "account-service-away"
    /// Check the clock of the device and sign the request again.
    case requestExpired = "request-expired"
    /// Use the fleet entry that this backup names: ask who runs the fleet for it.
    case wrongFleet = "wrong-fleet"
    /// Nothing is registered here: register first, or check that you are logged in to the right account.
    case notFound = "not-found"
    /// Provide what is missing, and try again.
    case missing
    /// Ask for the status and take the next generation.
    case staleGeneration = "stale-generation"
    /// This node has not caught up with that generation: send its proof, or ask again later.
    case unknownGeneration = "unknown-generation"
    /// The node already voted for a different request under this number: use the next number.
    case alreadyVoted = "already-voted"
    /// Ask for the status and take the next attempt number.
    case attemptOutOfRange = "attempt-out-of-range"
    /// All guesses are used up. Use another recovery method. A new key opens no backup that was made before.
    case locked
    /// Attach votes of a quorum for exactly these bytes.
    case notCertified = "not-certified"
    /// The sealed share does not open for this registration: deal new shares.
    case shareRefused = "share-refused"
    /// Repeat this with the backup key of this account.
    case notAllowed = "not-allowed"
    /// Wait until the cooling-off time has passed, then send the same registration again.
    case coolingOff = "cooling-off"
    /// Move the key from the other fleet to this one, or delete it there first.
    case heldElsewhere = "held-elsewhere"
    /// The owner cancelled this registration for good. Make a new one only if the owner wants it.
    case cancelled
    /// A power cut, a replacement or an old copy has put this node’s counts in doubt. The operator runs "holdfast
    /// doctor", and may have to resynchronise it ("--resync").
    case quarantined
    /// Ask the passkey again, or use another recovery method. Nothing was counted.
    case passkeyRefused = "passkey-refused"
    /// Use another passkey, device or browser, or another recovery method. Nothing was stored in the fleet.
    case passkeyUnsuitable = "passkey-unsuitable"
    /// The operator must move the counters of the node to its disk ("node.countersDir" in the deployment file), or free
    /// space on that disk if they are there already. Existing accounts keep working.
    case tokenFull = "token-full"
    /// Your organisation may have no more accounts here: ask it, or the fleet's operator, to raise its limit.
    case tenantFull = "tenant-full"
    /// The node recovers by itself once the operator has repaired its HSM, or the network path to it. Other nodes can
    /// serve meanwhile.
    case tokenUnavailable = "token-unavailable"
    /// The security module lacks something that Holdfast needs: the message names it.
    case tokenUnsuitable = "token-unsuitable"
    /// Correct the entry: the message names the first item of the admission policy that it fails.
    case notAdmitted = "not-admitted"
    /// Fetch the newest checkpoint, check that it contains every tree seen before, and cosign that checkpoint.
    case checkpointMoved = "checkpoint-moved"
    /// The operator must repair the database of the node, or stop the other process that uses its store. Other nodes
    /// can serve meanwhile.
    case storeUnavailable = "store-unavailable"
    /// Start the node once with "--heal": it then reads its records from the others. Heal one node at a time.
    case storeDamaged = "store-damaged"
    /// Do not try this PIN again, not even by a restart: a few wrong PINs lock the token. Find the right PIN first.
    case pinRefused = "pin-refused"
    /// Wait as long as the message, or the Retry-After header, says. Nothing was counted.
    case rateLimited = "rate-limited"
    /// Try again later, after the time in the Retry-After header.
    case overloaded
    /// Try again: this continues an unfinished guess, and does not start a new one.
    case timeout
    /// Too few nodes answered: try again when more are up. Nothing is lost: an interrupted guess resumes, and counts
    /// once.
    case noQuorum = "no-quorum"
    /// Tell the operator. A device that has used this key lately brings the record back when it asks for the status.
    /// Otherwise deposit the key again.
    case recordLost = "record-lost"
    /// An answer does not verify under the fleet entry: report it, and ask another node.
    case untrustedAnswer = "untrusted-answer"
    /// Check what you typed, or use another recovery method. The message says how many guesses are left, and when the
    /// next is allowed.
    case wrongPasscode = "wrong-passcode"
    /// Settle the matter in the room, then run the ceremony again: it continues where it stopped, and asks what
    /// happened.
    case notConfirmed = "not-confirmed"
    /// Do not use these fleet keys: the message names the check that failed. Report it, and ask another node.
    case untrustedBundle = "untrusted-bundle"
    /// Check the connection of this machine, and that the server runs. Then run the same command again.
    case unreachable
    /// A newer key, entry or call has replaced this one: the message names it. Continue with the newer one.
    case superseded
    /// Correct the fleet entry: the message names the statement that is not true.
    case untrueEntry = "untrue-entry"
    /// Update this program: it met an error code or a format of a later release.
    case unrecognised
    /// Correct what the message names, and run it again.
    case configuration
    /// Do not start this release. Install it again from where it was published, and check it with "holdfast release
    /// verify RELEASE --key release-keys".
    case releaseRefused = "release-refused"
    /// Free disk space, or choose another place, then run the command again. Files that were there before are
    /// unchanged.
    case diskFull = "disk-full"
    /// Look at the folder and the disk first. If all is as it should be, run the command again with the option that the
    /// message names. Nothing was written.
    case otherThanBefore = "other-than-before"
    /// The backup storage, or the server that signs its URLs, refuses requests. Check its credentials, its spending cap
    /// and its address.
    case storageRefused = "storage-refused"
    /// This disk or store returns different data from what was written. Restore an earlier backup from it ("holdfast
    /// backups TARGET" lists them), and make new ones elsewhere.
    case storageUnfaithful = "storage-unfaithful"
    /// The operating system refused: correct what the message names, then run the command again.
    case system
    /// The app ended this call with its AbortSignal. Call again to continue.
    case aborted
    /// Free space on this device, or repair its storage, and call again.
    case deviceStorage = "device-storage"
    /// Connect once with "resetStorage": the fleet still has the key.
    case deviceStorageDamaged = "device-storage-damaged"
    /// This must never happen. Stop, keep the evidence, and find the cause.
    case alarm
    /// This release does not know the code. Read the message.
    case unknown
  }
}
