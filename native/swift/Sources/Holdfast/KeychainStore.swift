import Foundation

#if !os(Linux)
  internal import Security  // Apple only
#endif

/// The calls of the Keychain for one item. Each gives an `OSStatus`.
protocol KeychainItems: Sendable {
  func copy(_ name: String) -> (status: Int32, data: Data?)
  func update(_ name: String, to data: Data) -> Int32
  func add(_ name: String, _ data: Data) -> Int32
}

/// Keeps backup keys in the Keychain, on this device only. They can be read from the first unlock after a restart on.
///
/// **Untried on Apple's systems.** The tests run its handling of statuses, and do not compile its calls of `Security`.
public struct KeychainStore: BackupKeyStore {
  // From SecBase.h.
  private static let success: Int32 = 0
  private static let duplicateItem: Int32 = -25299
  private static let itemNotFound: Int32 = -25300

  private let items: any KeychainItems

  init(items: any KeychainItems) {
    self.items = items
  }

  /// - Throws: `deviceStorage`, as before the first unlock. `deviceStorageDamaged` if the item is not a
  ///   string.
  public func getItem(name: String) throws -> String? {
    let (status, data) = items.copy(name)
    if status == Self.itemNotFound { return nil }
    try check(status)
    guard let data, let text = String(data: data, encoding: .utf8) else {
      throw HoldfastError(code: .deviceStorageDamaged, message: "the item in the Keychain is no text")
    }
    return text
  }

  /// Updates the item in place. To delete and add it would lose the keys if the app were killed in between.
  ///
  /// - Throws: `deviceStorage`
  public func setItem(name: String, text: String) throws {
    let data = Data(text.utf8)
    var status = items.update(name, to: data)
    if status == Self.itemNotFound { status = items.add(name, data) }
    if status == Self.duplicateItem { status = items.update(name, to: data) }
    try check(status)
  }

  private func check(_ status: Int32) throws {
    if status == Self.success { return }
    throw HoldfastError(code: .deviceStorage, message: "the Keychain gives the status \(status)", isRetryable: true)
  }
}

#if !os(Linux)
  // Apple only: no test compiles this branch.
  extension KeychainStore {
    /// - Parameter service: The `kSecAttrService` of the items. With another one, earlier items are not found.
    public init(service: String = "holdfast") {
      self.init(items: SystemKeychain(service: service))
    }
  }

  private struct SystemKeychain: KeychainItems {
    let service: String

    func copy(_ name: String) -> (status: Int32, data: Data?) {
      var result: CFTypeRef?
      let status = SecItemCopyMatching(query(name, [kSecReturnData: true, kSecMatchLimit: kSecMatchLimitOne]), &result)
      return (status, result as? Data)
    }

    func update(_ name: String, to data: Data) -> Int32 {
      SecItemUpdate(query(name), attributes(data) as CFDictionary)
    }

    func add(_ name: String, _ data: Data) -> Int32 {
      SecItemAdd(query(name, attributes(data)), nil)
    }

    private func attributes(_ data: Data) -> [CFString: Any] {
      [kSecValueData: data, kSecAttrAccessible: kSecAttrAccessibleAfterFirstUnlockThisDeviceOnly]
    }

    private func query(_ name: String, _ more: [CFString: Any] = [:]) -> CFDictionary {
      let item: [CFString: Any] = [
        kSecClass: kSecClassGenericPassword,
        kSecAttrService: service,
        kSecAttrAccount: name,
        kSecAttrSynchronizable: false,
        // Without it, macOS ignores `kSecAttrAccessible`.
        kSecUseDataProtectionKeychain: true,
      ]
      return item.merging(more) { $1 } as CFDictionary
    }
  }
#endif
