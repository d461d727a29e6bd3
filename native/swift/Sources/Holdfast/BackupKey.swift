import Foundation

/// The 32 bytes that an account keeps, and that encrypt its backups. No description, dump or mirror shows them.
public struct BackupKey: Sendable {
  private static let byteCount = 32

  /// A closure, because some tools read stored properties without asking for the mirror.
  private let reveal: @Sendable () -> Data

  /// Makes a new key with the system's secure generator.
  public static func generate() -> BackupKey {
    BackupKey(checked: Cryptography.random(count: byteCount))
  }

  /// - Throws: `malformed`, unless there are 32 bytes.
  public init(bytes: Data) throws {
    guard bytes.count == Self.byteCount else { throw HoldfastError(code: .malformed, message: "a key has 32 bytes") }
    self.init(checked: Data(Array(bytes)))
  }

  /// - Throws: `malformed`, unless there are 64 hex digits.
  public init(hex: String) throws {
    let digits = hex.compactMap { $0.hexDigitValue }
    guard digits.count == 2 * Self.byteCount, hex.utf8.count == digits.count else {
      throw HoldfastError(code: .malformed, message: "a key has 64 hex digits")
    }
    let bytes = stride(from: 0, to: digits.count, by: 2).map { (at: Int) -> UInt8 in
      UInt8(digits[at]) << 4 | UInt8(digits[at + 1])
    }
    self.init(checked: Data(bytes))
  }

  private init(checked bytes: Data) {
    reveal = { bytes }
  }

  /// For the Keychain. Do not log them.
  public var bytes: Data { reveal() }

  /// As the JavaScript SDK takes the key. Do not log it.
  public var hex: String { bytes.map { String(format: "%02x", $0) }.joined() }
}

extension BackupKey: Equatable {
  /// Takes the same time wherever the keys differ.
  public static func == (left: BackupKey, right: BackupKey) -> Bool {
    var difference: UInt8 = 0
    for (one, other) in zip(left.bytes, right.bytes) { difference |= one ^ other }
    return difference == 0
  }
}

extension BackupKey: CustomStringConvertible, CustomReflectable {
  public var description: String { "BackupKey(redacted)" }
  public var customMirror: Mirror { Mirror(self, children: [:]) }
}

extension BackupKey: ToJSON, FromJSON {
  var json: JSON { .string(hex) }

  init(json: JSON) throws {
    try self.init(hex: json.decoded())
  }
}
