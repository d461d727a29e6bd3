import XCTest

@testable import Holdfast

final class BackupKeyTests: XCTestCase {
  func testSurvivesBytesAndHex() throws {
    let key = BackupKey.generate()
    XCTAssertEqual(try BackupKey(hex: key.hex.uppercased()), key)
    XCTAssertEqual(try BackupKey(bytes: key.bytes), key)
    XCTAssertNotEqual(BackupKey.generate(), key)
  }

  func testRefusesWhatIsNoKey() {
    XCTAssertThrowsError(try BackupKey(bytes: Data(count: 31)))
    for end in ["", "g", "00", "0 ", "\u{ff11}"] {
      XCTAssertThrowsError(try BackupKey(hex: String(repeating: "0", count: 63) + end))
    }
  }

  func testAllKeysPrintAlike() {
    func printed(_ key: BackupKey) -> String {
      let result = PreparedBackup(urgentAlerts: [], key: key)
      var text = "\(key) \(result) \(String(reflecting: result))"
      dump(result, to: &text)
      return text
    }
    XCTAssertEqual(printed(.generate()), printed(.generate()))
    XCTAssertTrue(Mirror(reflecting: BackupKey.generate()).children.isEmpty)
  }
}
