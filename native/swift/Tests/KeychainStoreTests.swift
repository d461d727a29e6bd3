import XCTest

@testable import Holdfast

/// Gives the statuses that Apple documents for `SecItemCopyMatching`, `SecItemUpdate` and `SecItemAdd`.
private final class MemoryKeychain: KeychainItems, @unchecked Sendable {
  var items: [String: Data] = [:]
  var failure: Int32?
  var beforeAdd: () -> Void = {}

  func copy(_ name: String) -> (status: Int32, data: Data?) {
    if let failure { return (failure, nil) }
    return (items[name] == nil ? -25300 : 0, items[name])
  }

  func update(_ name: String, to data: Data) -> Int32 {
    if let failure { return failure }
    if items[name] == nil { return -25300 }
    items[name] = data
    return 0
  }

  func add(_ name: String, _ data: Data) -> Int32 {
    beforeAdd()
    if let failure { return failure }
    if items[name] != nil { return -25299 }
    items[name] = data
    return 0
  }
}

final class KeychainStoreTests: XCTestCase {
  private let keychain = MemoryKeychain()
  private var store: KeychainStore { KeychainStore(items: keychain) }

  func testAddsAndReplacesAnItem() throws {
    XCTAssertNil(try store.getItem(name: "a"))
    for text in ["first", "", "Zoë 🙂"] {
      try store.setItem(name: "a", text: text)
      XCTAssertEqual(try store.getItem(name: "a"), text)
    }
  }

  func testNoFailureLooksLikeNoItemOrDestroysOne() throws {
    try store.setItem(name: "a", text: "old")
    // Locked, not available, no entitlement, failed authentication, undecodable, and a full disk.
    for status: Int32 in [-25308, -25291, -34018, -25293, -26275, -34] {
      keychain.failure = status
      for name in ["a", "missing"] {
        XCTAssertThrowsError(try store.getItem(name: name)) {
          XCTAssertEqual(($0 as? HoldfastError)?.code, .deviceStorage)
        }
        XCTAssertThrowsError(try store.setItem(name: name, text: "new"))
      }
      keychain.failure = nil
      XCTAssertEqual(try store.getItem(name: "a"), "old")
    }
  }

  func testReportsAFailedAdd() {
    keychain.beforeAdd = { [unowned keychain] in keychain.failure = -25308 }
    XCTAssertThrowsError(try store.setItem(name: "a", text: "new"))
  }

  func testReplacesAnItemThatWasAddedMeanwhile() throws {
    keychain.beforeAdd = { [unowned keychain] in keychain.items["a"] = Data("other".utf8) }
    try store.setItem(name: "a", text: "own")
    XCTAssertEqual(try store.getItem(name: "a"), "own")
  }

  func testThrowsForADamagedItemUntilItIsOverwritten() throws {
    keychain.items["a"] = Data([0xff])
    XCTAssertThrowsError(try store.getItem(name: "a"))
    try store.setItem(name: "a", text: "new")
    XCTAssertEqual(try store.getItem(name: "a"), "new")
  }
}
