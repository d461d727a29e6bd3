import XCTest

@testable import Holdfast

final class HTTPTests: XCTestCase {
  private let client = HTTPClient(options: HTTPOptions())

  /// Leaves a connection open, because clients repeat requests only on a used one.
  override func setUp() async throws {
    _ = try await client.ask("GET", "/echo")
  }

  func testFollowsNoRedirect() async throws {
    let response = try await client.ask("POST", "/redirect", body: "token")
    XCTAssertEqual(response.json["status"], .number(307))
    XCTAssertEqual(response.json["headers"]["Location"], .string("/echo"))
  }

  func testGivesARefusalToTheScript() async throws {
    let response = try await client.ask("POST", "/refuse", body: "Bearer")
    XCTAssertEqual(response.json["status"], .number(401))
    XCTAssertEqual(response.body, "refused")
  }

  func testAppliesTheOptionsAndFailsWithoutAPassword() async {
    let (configured, asked) = (expectation(description: "configured"), expectation(description: "asked"))
    let options = HTTPOptions { _ in
      configured.fulfill()
    } onChallenge: { _ in
      asked.fulfill()
      return (.performDefaultHandling, nil)
    }
    let error = await errorOf { try await HTTPClient(options: options).ask("POST", "/refuse", body: "Basic") }
    XCTAssertEqual((error as? HostError)?.message, "the server asks for a password")
    await fulfillment(of: [configured, asked], timeout: 60)
  }

  func testKeepsNoCookie() async throws {
    _ = try await client.ask("GET", "/cookie")
    let response = try await client.ask("GET", "/cookie")
    XCTAssertEqual(response.body, "")
  }

  func testSendsAPutOnceAndKeepsItsURLOutOfTheError() async throws {
    let before = try await client.ask("GET", "/drops")
    let error = await errorOf { try await client.ask("PUT", "/drop?signature=secret", body: "pack") }
    XCTAssertFalse(try XCTUnwrap(error as? HostError).message.contains("secret"))
    let after = try await client.ask("GET", "/drops")
    XCTAssertEqual([before.body, after.body], ["0", "1"])
  }

  func testStopsReadingAtTheLimit() async throws {
    let fitting = try await client.ask("PUT", "/echo", body: "four", bytesMax: 4)
    XCTAssertEqual(fitting.body, "four")
    let error = await errorOf { try await client.ask("GET", "/endless", bytesMax: 99_999) }
    XCTAssertEqual((error as? HostError)?.message, "the response has more than 99999 bytes")
  }

  func testGivesUpASilentConnectionButNotASlowOne() async throws {
    let impatient = HTTPClient(options: HTTPOptions(), idleSeconds: 3)
    let error = await errorOf { try await impatient.ask("GET", "/endless", bytesMax: 1 << 20) }
    XCTAssertEqual((error as? HostError)?.message, "the request failed (URLError -1001)")
    let response = try await impatient.ask("GET", "/slow")
    XCTAssertEqual(response.body, "..........")
  }

  func testEndsWheneverItIsCancelled() async throws {
    for step in 0..<400 {
      let task = Task { [client] in try await client.ask("PUT", step % 4 == 0 ? "/endless" : "/echo", body: "pack") }
      try await Task.sleep(for: .microseconds(10 * step))
      task.cancel()
      _ = await task.result
    }
  }

  func testReadsEachCertificateOfAnAuthority() {
    let block = { "-----BEGIN CERTIFICATE-----\r\n\($0 as String)\n-----END CERTIFICATE-----\n" }
    let found = Platform.certificates(inPEM: "a comment\n" + block("AQID\nBA==") + block("BQ=="))
    XCTAssertEqual(found, [Data([1, 2, 3, 4]), Data([5])])
  }

  func testReadsNoLocalFile() async {
    let input: JSON = ["method": "GET", "url": "file://localhost\(#filePath)", "bytesMax": 1 << 20]
    let error = await errorOf { try await client.fetch(input, body: nil) }
    XCTAssertEqual((error as? HostError)?.message, "the address is not an HTTP or HTTPS URL")
  }
}
