import XCTest

@testable import Holdfast

final class FilesTests: XCTestCase {
  private let folder = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString).path
  private var file: String { "\(folder)/file 🙂" }

  override func setUpWithError() throws {
    try Files.makeFolder(folder)
    try Files.write(file, offset: 0, data: Data([1, 2, 3]))
  }

  override func tearDownWithError() throws {
    try FileManager.default.removeItem(atPath: folder)
  }

  private func assertFails<T>(_ name: String, line: UInt = #line, _ work: () throws -> T) {
    XCTAssertThrowsError(try work(), line: line) {
      XCTAssertEqual(HostError(redacting: $0).message.components(separatedBy: ":")[0], name, line: line)
    }
  }

  func testNeverShortensAFileOrMakesOneWithAHole() throws {
    try Files.write(file, offset: 0, data: Data([9]))
    XCTAssertEqual(try Files.read(file, offset: 0, length: 100), Data([9, 2, 3]))
    assertFails("ENOENT") { try Files.write("\(folder)/new", offset: 1, data: Data([1])) }
    XCTAssertEqual(try Files.list(folder), ["file 🙂"])
  }

  func testWritesThroughNoLink() throws {
    let link = "\(folder)/link"
    try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: file)
    assertFails("ELOOP") { try Files.write(link, offset: 0, data: Data([1])) }
    XCTAssertEqual(try Files.describe(link, followsLinks: false)["kind"], .string("other"))
    XCTAssertEqual(try Files.describe(link, followsLinks: true)["kind"], .string("file"))
  }

  func testRemovesOnlyWhatIsNamed() {
    assertFails("ENOTEMPTY") { try Files.delete(folder) }
    assertFails("EINVAL") { try Files.delete("\(file)\0.new") }
  }

  func testLockedStorageIsNeitherMissingNorEmpty() {
    chmod(folder, 0)
    defer { chmod(folder, 0o700) }
    // Root may read everything.
    let user = geteuid()
    if user == 0 { XCTAssertEqual(seteuid(65534), 0) }
    defer { XCTAssertEqual(seteuid(user), 0) }
    assertFails("EACCES") { try Files.list(folder) }
    assertFails("EACCES") { try Files.describe(file, followsLinks: true) }
    assertFails("EACCES") { try Files.read(file, offset: 0, length: 1) }
  }

  func testMakesTheStateFolderOrSaysWhyNot() async throws {
    for _ in 1...2 {
      let made = try await stateFolder(in: URL(fileURLWithPath: folder))
      XCTAssertEqual(try Files.list(made.path), [])
    }
    let error = await errorOf { try await stateFolder(in: URL(fileURLWithPath: file)) }
    XCTAssertEqual((error as? HoldfastError)?.code, .deviceStorage)
  }
}
